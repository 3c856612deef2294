/* plan_view: see plan_view.h. A row for each node, then what an operator wants to know before
 * saying yes: how much is moved and whether that is the least, how long it takes, what becomes of
 * zones and requests, what was checked, and how to stop it.
 */
#include "client/command/admin/plan_view.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/command/text/text.h"

#define COLUMNS 80
#define NAME_COLUMNS 11 /* longer names are cut */
#define ZONE_COLUMNS 6
#define LABEL_COLUMNS 9
#define ZONES_NAMED 6 /* further zones are only counted */

/* Fixed time to move a slot, even an empty one: comparisons, syncs, the change of the ring. */
#define SLOT_MS 5

/* The busiest node sets the time: each node receives, and sends, bytes_per_s. */
uint64_t plan_seconds(const struct quoit_plan *p)
{
    uint32_t most = 0;

    for (size_t i = 0; i < p->n_shares; i++) {
        most = p->shares[i].n_in > most ? p->shares[i].n_in : most;
        most = p->shares[i].n_out > most ? p->shares[i].n_out : most;
    }
    if (p->bytes_per_s == 0 || p->n_steps == 0)
        return 0;
    return 1 + (uint64_t)most * SLOT_MS / 1000 +
           (uint64_t)((double)p->n_bytes / (double)p->n_steps * most / (double)p->bytes_per_s);
}

/* ---- the table --------------------------------------------------------------------------- */

static int compare_shares(const void *a, const void *b)
{
    const struct quoit_share *const *s = a, *const *t = b;

    return strverscmp((*s)->name, (*t)->name);
}

static void show_disk(const struct quoit_share *s, char *ret, size_t size)
{
    if (s->disk_bytes == 0)
        snprintf(ret, size, "not known");
    else
        snprintf(ret, size, "%.0f %% > %.0f %%",
                 (double)s->disk_used_bytes * 100 / (double)s->disk_bytes,
                 (double)s->disk_peak_bytes * 100 / (double)s->disk_bytes);
}

static void print_share(const struct quoit_share *s, int name_columns, int zone_columns)
{
    char name[NAME_COLUMNS + 1], zone[ZONE_COLUMNS + 1], slots[32], data[64], disk[64];

    text_show(slice_str(s->name), name, sizeof(name));
    text_show(slice_str(*s->zone ? s->zone : "-"), zone, sizeof(zone));
    snprintf(slots, sizeof(slots), "%u -> %u", s->slots_before, s->slots_after);
    text_show_sizes(s->bytes_before, " -> ", s->bytes_after, data, sizeof(data));
    show_disk(s, disk, sizeof(disk));
    printf("%-*s  %-*s %13s %17s %5u %5u %15s\n", name_columns, name, zone_columns, zone, slots,
           data, s->n_in, s->n_out, disk);
}

static int columns(const char *text, int least, int most)
{
    int len = (int)strlen(text);

    return len < least ? least : len > most ? most : len;
}

static int print_shares(const struct quoit_plan *p)
{
    const struct quoit_share **sorted = calloc(p->n_shares + 1, sizeof(*sorted));
    int name = 4, zone = 4;

    if (!sorted)
        return report_exit(CLI_ERROR, "out of memory");
    for (size_t i = 0; i < p->n_shares; i++) {
        sorted[i] = &p->shares[i];
        name = columns(sorted[i]->name, name, NAME_COLUMNS);
        zone = columns(sorted[i]->zone, zone, ZONE_COLUMNS);
    }
    qsort(sorted, p->n_shares, sizeof(*sorted), compare_shares);
    printf("\n%-*s  %-*s %13s %17s %5s %5s %15s\n", name, "NODE", zone, "ZONE", "SLOTS", "DATA",
           "IN", "OUT", "DISK NOW > PEAK");
    for (size_t i = 0; i < p->n_shares; i++)
        print_share(sorted[i], name, zone);
    free(sorted);
    return CLI_OK;
}

/* ---- what it means ----------------------------------------------------------------------- */

static void print_line(const char *label, const char *text)
{
    printf("%-*s", LABEL_COLUMNS, label);
    cli_words(text, LABEL_COLUMNS);
}

static void print_moves(const struct quoit_plan *p)
{
    char text[256], data[32], slots[32];

    text_show_bytes(p->n_bytes, data, sizeof(data));
    text_show_count(p->n_steps, slots, sizeof(slots));
    if (p->n_steps == 0)
        snprintf(text, sizeof(text), "none: the data stays where it is");
    else if (p->n_steps <= p->lower_bound)
        snprintf(text, sizeof(text), "%s slot%s, %s: the fewest that balance the ring", slots,
                 text_plural(p->n_steps), data);
    else
        snprintf(text, sizeof(text),
                 "%s slot%s, %s; %" PRIu64 " more than the fewest, for the zones", slots,
                 text_plural(p->n_steps), data, (uint64_t)p->n_steps - p->lower_bound);
    print_line("Moves", text);
}

/* The job that this plan replaces. It runs until the commit, so fewer of its slots may be left by
 * then. */
static void print_replaced(const struct quoit_plan *p)
{
    uint32_t n_dropped;
    char what[300], text[700], left[160];

    if (!p->replaces)
        return;
    n_dropped = p->replaces->n_steps - p->n_replaces_moved;
    text_show(slice_str(p->replaces->text), what, sizeof(what));
    snprintf(left, sizeof(left), "the other %u %s", n_dropped,
             n_dropped == 1 ? "stays where it is unless this plan moves it"
                            : "stay where they are unless this plan moves them");
    snprintf(text, sizeof(text), "job %u (%s), which %s: %u of its %u slot%s %s%s%s",
             p->replaces->number, what,
             p->replaces->state == QUOIT_JOB_PAUSED ? "is paused" : "goes on until you agree",
             p->n_replaces_moved, p->replaces->n_steps, text_plural(p->replaces->n_steps),
             p->n_replaces_moved == 1 ? "has moved or is moving" : "have moved or are moving",
             n_dropped ? "; " : "", n_dropped ? left : "");
    print_line("Replaces", text);
}

/* Describes what happens to a node that an earlier job was to take out, and that this plan does not
 * name. */
static void show_leaver(const struct quoit_share *s, char *ret, size_t size)
{
    if (s->slots_after == 0)
        snprintf(ret, size, "%s was to leave, and still does: this plan empties it", s->name);
    else if (!s->up)
        snprintf(ret, size,
                 "%s is lost, and its %u %s still without a replica: `quoit admin remove %s` "
                 "rebuilds %s",
                 s->name, s->slots_after, s->slots_after == 1 ? "slot is" : "slots are", s->name,
                 s->slots_after == 1 ? "it" : "them");
    else
        snprintf(
            ret, size,
            "%s was to leave, and stays a member with %u slot%s: `quoit admin drain %s` goes on "
            "emptying it, `quoit admin weight %s 1` keeps it",
            s->name, s->slots_after, text_plural(s->slots_after), s->name, s->name);
}

static void print_left(const struct quoit_plan *p)
{
    bool told = false;
    char text[512];

    for (size_t i = 0; i < p->n_shares; i++) {
        if (!p->shares[i].leaving)
            continue;
        show_leaver(&p->shares[i], text, sizeof(text));
        print_line("Leaving", text);
        told |= p->shares[i].slots_after > 0;
    }
    if (p->n_left == 0 || told)
        return;
    snprintf(text, sizeof(text), "%u slot%s, which `quoit admin balance` would move afterwards",
             p->n_left, text_plural(p->n_left));
    print_line("Left", text);
}

static void print_time(const struct quoit_plan *p)
{
    uint64_t seconds = plan_seconds(p);
    char text[256], took[32], rate[32];

    if (seconds == 0)
        return;
    seconds = seconds < 60 ? seconds : (seconds + 59) / 60 * 60; /* it is a guess */
    text_show_seconds(seconds, took, sizeof(took));
    text_show_bytes(p->bytes_per_s, rate, sizeof(rate));
    snprintf(text, sizeof(text), "about %s at %s/s per node; slower with `quoit admin job limit`",
             took, rate);
    print_line("Time", text);
}

static void print_replicas(const struct quoit_plan *p)
{
    char text[128];

    if (p->n_replicas_before == p->n_replicas_after)
        return;
    snprintf(text, sizeof(text), "every key gets %u instead of %u%s", p->n_replicas_after,
             p->n_replicas_before,
             p->n_replicas_before < 2 && p->n_replicas_after > 2
                 ? "; while it has 2, it needs both nodes"
                 : "");
    print_line("Replicas", text);
}

static int compare_names(const void *a, const void *b)
{
    const char *const *s = a, *const *t = b;

    return strverscmp(*s, *t);
}

/* Counts the distinct zones of the nodes that will hold data; `ret` names the first ZONES_NAMED. */
static uint32_t list_zones(const struct quoit_plan *p, char *ret, size_t size)
{
    const char **zones = calloc(p->n_shares + 1, sizeof(*zones));
    uint32_t n_zones = 0;
    size_t n = 0, n_all = 0;

    *ret = '\0';
    if (!zones)
        return 0;
    for (size_t i = 0; i < p->n_shares; i++)
        if (p->shares[i].weight > 0)
            zones[n_all++] = p->shares[i].zone;
    qsort(zones, n_all, sizeof(*zones), compare_names);
    for (size_t i = 0; i < n_all; i++) {
        if (i > 0 && !strcmp(zones[i], zones[i - 1]))
            continue;
        if (n_zones++ < ZONES_NAMED && n < size)
            n += (size_t)snprintf(ret + n, size - n, "%s%s", n ? ", " : "",
                                  *zones[i] ? zones[i] : "(none)");
    }
    free(zones);
    return n_zones;
}

static void print_zones(const struct quoit_plan *p)
{
    char named[ZONES_NAMED * 70], text[sizeof(named) + 256];
    uint32_t n = list_zones(p, named, sizeof(named));
    size_t at;

    if (n < 2) {
        print_line("Zones", "all nodes are in one: if that zone fails, every replica fails");
        return;
    }
    if (n == p->n_replicas_after)
        at = (size_t)snprintf(text, sizeof(text), "every key keeps one replica in each of %s",
                              named);
    else if (n > p->n_replicas_after)
        at = (size_t)snprintf(text, sizeof(text), "the replicas of a key are in %u of %u",
                              p->n_replicas_after, n);
    else
        at =
            (size_t)snprintf(text, sizeof(text), "the replicas of a key are spread over %s", named);
    if (p->zone_share && p->zone_permille > 1000)
        snprintf(text + at, sizeof(text) - at, "; as a result, %s holds %.1f times its share",
                 p->zone_share->name, p->zone_permille / 1e3);
    else
        snprintf(text + at, sizeof(text) - at, "; costs nothing extra");
    print_line("Zones", text);
}

/* "Plan: add n4. Nothing has been changed yet.          made at epoch 41" */
static void print_head(const struct quoit_plan *p, const char *asked)
{
    char epoch[48], head[COLUMNS + 1];
    int n, left;

    snprintf(epoch, sizeof(epoch), "made at epoch %" PRIu64, p->epoch);
    n = snprintf(head, sizeof(head), "Plan: %s. Nothing has been changed yet.", asked);
    left = COLUMNS - (int)strlen(epoch) - n;
    if (left >= 2) {
        printf("%s%*s%s\n", head, left, "", epoch);
        return;
    }
    printf("Plan: ");
    cli_words(asked, 6);
    printf("Nothing has been changed yet; %s.\n", epoch);
}

int plan_print(const struct quoit_plan *p, const char *asked)
{
    int code;

    print_head(p, asked);
    code = print_shares(p);
    putchar('\n');
    print_replaced(p);
    print_moves(p);
    print_left(p);
    print_time(p);
    print_replicas(p);
    print_zones(p);
    if (p->n_steps > 0)
        print_line("Serving",
                   "no interruption; each slot pauses for a moment when it changes hands");
    if (p->n_refusals == 0)
        print_line("Checks", "passed: replicas, zones, disks, quorums");
    if (p->n_steps > 0)
        print_line("Stop it",
                   "any time: `quoit admin job pause`, or `cancel` (what has moved stays)");
    return code;
}

/* ---- JSON -------------------------------------------------------------------------------- */

static json_t *share_json(const struct quoit_share *s)
{
    json_t *object = json_object();

    cli_json_text(object, "node", s->name);
    cli_json_id(object, "id", s->id);
    cli_json_text(object, "zone", s->zone);
    cli_json_int(object, "weight", s->weight);
    json_object_set_new(object, "joins", json_boolean(s->joins));
    json_object_set_new(object, "up", json_boolean(s->up));
    json_object_set_new(object, "leaving", json_boolean(s->leaving));
    cli_json_int(object, "slots_before", s->slots_before);
    cli_json_int(object, "slots_after", s->slots_after);
    cli_json_int(object, "bytes_before", s->bytes_before);
    cli_json_int(object, "bytes_after", s->bytes_after);
    cli_json_int(object, "slots_in", s->n_in);
    cli_json_int(object, "slots_out", s->n_out);
    cli_json_known(object, "disk_bytes", s->disk_bytes > 0, s->disk_bytes);
    cli_json_known(object, "disk_used_bytes", s->disk_bytes > 0, s->disk_used_bytes);
    cli_json_known(object, "disk_peak_bytes", s->disk_bytes > 0, s->disk_peak_bytes);
    return object;
}

static json_t *step_json(const struct quoit_step *step)
{
    static const char *const kinds[] = {"?", "move", "replace", "grow"};
    json_t *object = json_object();

    cli_json_text(object, "kind", kinds[step->kind]);
    cli_json_int(object, "partition", step->partition);
    cli_json_int(object, "slot", step->slot);
    cli_json_text(object, "from", step->from ? step->from->name : NULL);
    cli_json_text(object, "to", step->to->name);
    return object;
}

static json_t *replaced_json(const struct quoit_plan *p)
{
    json_t *object;

    if (!p->replaces)
        return json_null();
    object = json_object();
    cli_json_int(object, "job", p->replaces->number);
    cli_json_text(object, "asked", p->replaces->text);
    cli_json_int(object, "slots", p->replaces->n_steps);
    cli_json_int(object, "slots_moved", p->n_replaces_moved);
    return object;
}

json_t *plan_json(const struct quoit_plan *p, const char *asked)
{
    json_t *root = json_object(), *nodes = json_array(), *steps = json_array();
    json_t *refusals = json_array();

    cli_json_text(root, "asked", asked);
    cli_json_int(root, "epoch", p->epoch);
    cli_json_known(root, "job", p->job > 0, p->job);
    for (size_t i = 0; i < p->n_refusals; i++)
        json_array_append_new(refusals, json_string(p->refusals[i]));
    json_object_set_new(root, "refusals", refusals);
    json_object_set_new(root, "replaces", replaced_json(p));
    cli_json_int(root, "bytes", p->n_bytes);
    cli_json_int(root, "lower_bound", p->lower_bound);
    cli_json_int(root, "slots_left", p->n_left);
    cli_json_int(root, "replicas_before", p->n_replicas_before);
    cli_json_int(root, "replicas_after", p->n_replicas_after);
    cli_json_text(root, "zone_node", p->zone_share ? p->zone_share->name : NULL);
    cli_json_int(root, "zone_permille", p->zone_permille);
    cli_json_int(root, "bytes_per_s", p->bytes_per_s);
    cli_json_int(root, "seconds", plan_seconds(p));
    for (size_t i = 0; i < p->n_shares; i++)
        json_array_append_new(nodes, share_json(&p->shares[i]));
    json_object_set_new(root, "nodes", nodes);
    for (size_t i = 0; i < p->n_steps; i++)
        json_array_append_new(steps, step_json(&p->steps[i]));
    json_object_set_new(root, "steps", steps);
    return root;
}
