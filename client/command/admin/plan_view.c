/* plan_view: see plan_view.h. A row for each node, then what an operator wants to know before
 * saying yes: how much is moved and whether that is the least, how long it takes, what becomes of
 * zones and requests, what was checked, and how to stop it.
 */
#include "client/command/admin/plan_view.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/command/admin/balance_view.h"
#include "client/command/admin/job.h"
#include "client/command/shared/text/ttl.h"
#include "client/command/shared/views/partition_view.h"
#include "proto/json/region_json.h"
#include "proto/json/status_json.h"

#define LABEL_COLUMNS 9
#define PARTITIONS_SHOWN 20 /* more do not fit a screen; the JSON has all */
#define ZONES_NAMED 6       /* further zones are only counted */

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
    return 1 + ((uint64_t)most * SLOT_MS + p->latency_ms) / 1000 +
           (uint64_t)((double)p->n_bytes / (double)p->n_steps * most / (double)p->bytes_per_s);
}

/* ---- the table --------------------------------------------------------------------------- */

static int compare_shares(const void *a, const void *b)
{
    const struct quoit_share *const *s = a, *const *t = b;

    return strverscmp((*s)->name, (*t)->name);
}

static struct text show_disk(const struct quoit_share *s)
{
    if (s->disk_bytes == 0)
        return text_format("not known");
    return text_format("%.0f %% > %.0f %%",
                       (double)s->disk_used_bytes * 100 / (double)s->disk_bytes,
                       (double)s->disk_peak_bytes * 100 / (double)s->disk_bytes);
}

static void add_share(struct table *t, const struct quoit_share *s)
{
    layout_table_row(t, "%s\t%s\t%u -> %u\t%s\t%u\t%u\t%s", s->name, *s->zone ? s->zone : "-",
                     s->slots_before, s->slots_after,
                     text_bytes_pair(s->bytes_before, " -> ", s->bytes_after).s, s->n_in, s->n_out,
                     show_disk(s).s);
}

static int print_shares(const struct quoit_plan *p)
{
    struct table t = {.columns = {{"NODE", COLUMN_GROWS, .width_max = SCREEN_NAME_COLUMNS},
                                  {"ZONE", COLUMN_GROWS, .width_max = SCREEN_ZONE_COLUMNS},
                                  {"SLOTS", COLUMN_RIGHT | COLUMN_CLOSE, 13},
                                  {"DATA", COLUMN_RIGHT | COLUMN_CLOSE, 17},
                                  {"IN", COLUMN_RIGHT | COLUMN_CLOSE, 5},
                                  {"OUT", COLUMN_RIGHT | COLUMN_CLOSE, 5},
                                  {"DISK NOW > PEAK", COLUMN_RIGHT | COLUMN_CLOSE}}};
    const struct quoit_share **sorted = calloc(p->n_shares + 1, sizeof(*sorted));

    if (!sorted) {
        report("out of memory");
        return CLI_ERROR;
    }
    for (size_t i = 0; i < p->n_shares; i++)
        sorted[i] = &p->shares[i];
    qsort(sorted, p->n_shares, sizeof(*sorted), compare_shares);
    if (p->balance)
        balance_print_shares(p, sorted);
    if (!p->balance || p->n_steps > 0) {
        for (size_t i = 0; i < p->n_shares; i++)
            add_share(&t, sorted[i]);
        putchar('\n');
        layout_table_print(&t);
    }
    free(sorted);
    return CLI_OK;
}

/* "n1 n2 -> n4 n5": the nodes that the partition leaves, and those that it goes to. */
static struct text show_steps(const struct quoit_plan *p, uint32_t partition)
{
    struct text from = {""}, to = {""};

    for (const struct quoit_step *step = p->steps; step < p->steps + p->n_steps; step++) {
        if (step->partition != partition)
            continue;
        if (step->from)
            text_append(&from, "%s ", step->from->name);
        text_append(&to, " %s", step->to->name);
    }
    return *to.s ? text_format("%s->%s", from.s, to.s) : text_format("-");
}

static void print_partitions(const struct quoit_plan *p)
{
    struct table t = {.columns = {{"BUCKET", COLUMN_GROWS},
                                  {"KEYS", COLUMN_GROWS},
                                  {"RECORDS", COLUMN_RIGHT | COLUMN_GROWS},
                                  {"SIZE", COLUMN_RIGHT | COLUMN_GROWS},
                                  {"TAG", COLUMN_GROWS},
                                  {"MOVES"}}};

    if (p->n_intervals == 0)
        return;
    for (size_t i = 0; i < p->n_intervals && i < PARTITIONS_SHOWN; i++)
        layout_table_row(&t, "%s\t%s\t%s", p->intervals[i]->bucket_name,
                         partition_view_interval_cells(p->intervals[i]).s,
                         show_steps(p, p->intervals[i]->partition).s);
    putchar('\n');
    layout_table_print(&t);
    if (p->n_intervals > PARTITIONS_SHOWN)
        printf("and %zu more, which -o json lists\n", p->n_intervals - PARTITIONS_SHOWN);
}

/* ---- what it means ----------------------------------------------------------------------- */

static void print_moves(const struct quoit_plan *p)
{
    struct text slots = text_counted(p->n_steps, "slot"), data = text_bytes(p->n_bytes);

    if (p->n_steps == 0)
        layout_words("Moves", LABEL_COLUMNS, "none: the data stays where it is");
    else if (p->n_steps <= p->lower_bound && p->n_intervals == 0 && !p->balance)
        layout_words("Moves", LABEL_COLUMNS, "%s, %s: the fewest that balance the ring", slots.s,
                     data.s);
    else if (p->n_intervals > 0 || p->balance) /* pins and each bucket's spread cost moves too */
        layout_words("Moves", LABEL_COLUMNS, "%s, %s", slots.s, data.s);
    else
        layout_words("Moves", LABEL_COLUMNS,
                     "%s, %s; %" PRIu64 " more than the fewest, for the zones", slots.s, data.s,
                     (uint64_t)p->n_steps - p->lower_bound);
}

static void print_loss(const struct quoit_plan *p)
{
    struct status_bucket_view sum = status_bucket_view_sum(p->intervals, p->n_intervals, 0);
    struct text what =
        text_format("%s%s (%s)", sum.is_estimate ? "at most " : "",
                    text_counted(sum.n_records, "record").s, text_bytes(sum.n_bytes).s);
    bool is_pinned = false, has_own_replicas = false, has_lead = false;

    if (p->n_intervals == 0) {
        layout_words("Deletes", LABEL_COLUMNS, "nothing: these keys are closed already");
        return;
    }
    if (p->trash_ms) {
        layout_words("Drops", LABEL_COLUMNS,
                     "%s into the trash. These keys then read as empty, and accept no writes. For "
                     "%s, `quoit admin partitions undrop` brings them back",
                     sum.is_counted ? what.s : "all their records", ttl_show(p->trash_ms).s);
        return;
    }
    layout_words("Deletes", LABEL_COLUMNS,
                 "%s permanently. These keys then read as empty, and accept no puts until `quoit "
                 "admin partitions open`",
                 sum.is_counted ? what.s : "all their records, which could not be counted,");
    if (sum.is_estimate)
        layout_words("Count", LABEL_COLUMNS,
                     "that is the count for their whole partition, whose other keys stay. `quoit "
                     "count` counts a prefix exactly");
    for (size_t i = 0; i < p->n_intervals; i++) {
        is_pinned |= *p->intervals[i]->tag != '\0';
        has_lead |= *p->intervals[i]->lead != '\0';
        has_own_replicas |= p->intervals[i]->has_own_replicas;
    }
    if (is_pinned)
        layout_words("Pin", LABEL_COLUMNS,
                     "is removed too: give --on TAG again when you open the keys");
    if (has_lead)
        layout_words("Lead", LABEL_COLUMNS,
                     "is removed too: give --lead TAG again when you open the keys");
    if (has_own_replicas)
        layout_words(
            "Replicas", LABEL_COLUMNS,
            "the replication factor is reset: give --replicas N again when you open the keys");
    if (p->n_intervals > 1)
        layout_words("Bounds", LABEL_COLUMNS,
                     "between these partitions are removed too: one `open` creates one partition, "
                     "unless it has --parts");
}

static void print_warnings(const struct quoit_plan *p)
{
    for (size_t i = 0; i < p->n_warnings; i++)
        layout_words("Warning", LABEL_COLUMNS, "%s", p->warnings[i]);
}

/* The job that this plan replaces. It runs until the commit, so fewer of its slots may be left by
 * then. */
static void print_replaced(const struct quoit_plan *p)
{
    uint32_t n_dropped = p->replaces->n_steps - p->n_replaces_moved;
    struct text left =
        text_format("; the other %u %s", n_dropped,
                    n_dropped == 1 ? "stays where it is unless this plan moves it"
                                   : "stay where they are unless this plan moves them");

    layout_words("Replaces", LABEL_COLUMNS, "job %u (%s), which %s: %u of its %u slot%s %s%s",
                 p->replaces->number, text_safe(p->replaces->text).s,
                 p->replaces->state == QUOIT_JOB_PAUSED ? "is paused"
                                                        : "continues until you confirm",
                 p->n_replaces_moved, p->replaces->n_steps, text_plural(p->replaces->n_steps),
                 p->n_replaces_moved == 1 ? "has moved or is moving" : "have moved or are moving",
                 n_dropped ? left.s : "");
}

/* Describes what happens to a node that an earlier job was to take out, and that this plan does not
 * name. */
static void print_leaver(const struct quoit_share *s)
{
    if (s->slots_after == 0)
        layout_words("Leaving", LABEL_COLUMNS,
                     "%s was to leave, and still does: this plan drains it", s->name);
    else if (!s->up)
        layout_words("Leaving", LABEL_COLUMNS,
                     "%s is lost, and its %u %s still without a replica: `quoit admin remove %s` "
                     "rebuilds %s",
                     s->name, s->slots_after, s->slots_after == 1 ? "slot is" : "slots are",
                     s->name, s->slots_after == 1 ? "it" : "them");
    else
        layout_words("Leaving", LABEL_COLUMNS,
                     "%s was to leave, and stays a member with %u slot%s: `quoit admin drain %s` "
                     "continues draining it, `quoit admin weight %s 1` keeps it",
                     s->name, s->slots_after, text_plural(s->slots_after), s->name, s->name);
}

static void print_left(const struct quoit_plan *p)
{
    bool told = false;

    for (size_t i = 0; i < p->n_shares; i++) {
        if (!p->shares[i].leaving)
            continue;
        print_leaver(&p->shares[i]);
        told |= p->shares[i].slots_after > 0;
    }
    if (p->n_left > 0 && !told)
        layout_words("Left", LABEL_COLUMNS,
                     "%u slot%s, which `quoit admin balance` would move afterwards", p->n_left,
                     text_plural(p->n_left));
}

/* Explains why these nodes get no slots. */
static void print_parked(const struct quoit_plan *p)
{
    for (size_t i = 0; i < p->n_shares; i++) {
        const char *name = p->shares[i].name;

        if (p->parked[i] == QUOIT_PARKED_SPARE)
            layout_words("Spare", LABEL_COLUMNS, "%s gets no data until it replaces a dead node",
                         name);
        else if (p->parked[i] == QUOIT_PARKED_OUT)
            layout_words("Out", LABEL_COLUMNS, "%s was marked out, and gets no data", name);
    }
}

static void print_time(const struct quoit_plan *p)
{
    uint64_t seconds = plan_seconds(p);

    if (seconds == 0)
        return;
    seconds = seconds < 60 ? seconds : (seconds + 59) / 60 * 60; /* it is a guess */
    layout_words("Time", LABEL_COLUMNS,
                 "about %s at %s/s per node%s; slower under load, or with `quoit admin job limit`",
                 text_seconds(seconds).s, text_bytes(p->bytes_per_s).s,
                 p->latency_ms >= 1000 ? ", including round trips" : "");
    if (p->cross_zone_bytes > 0)
        layout_words("Traffic", LABEL_COLUMNS, "about %s will cross zones",
                     text_bytes(p->cross_zone_bytes).s);
}

static void print_replicas(const struct quoit_plan *p)
{
    if (p->n_replicas_before == p->n_replicas_after)
        return;
    layout_words("Replicas", LABEL_COLUMNS, "unpinned keys get %u instead of %u%s",
                 p->n_replicas_after, p->n_replicas_before,
                 p->n_replicas_before < 2 && p->n_replicas_after > 2
                     ? "; while one has 2, it needs both nodes"
                     : "");
}

static int compare_names(const void *a, const void *b)
{
    const char *const *s = a, *const *t = b;

    return strverscmp(*s, *t);
}

/* Counts the distinct zones of the nodes that will hold data; `ret` names the first ZONES_NAMED. */
static uint32_t list_zones(const struct quoit_plan *p, struct text *ret)
{
    const char **zones = calloc(p->n_shares + 1, sizeof(*zones));
    uint32_t n_zones = 0;
    size_t n_all = 0;

    *ret = (struct text){""};
    if (!zones)
        return 0;
    for (size_t i = 0; i < p->n_shares; i++)
        if (p->shares[i].weight > 0)
            zones[n_all++] = p->shares[i].zone;
    qsort(zones, n_all, sizeof(*zones), compare_names);
    for (size_t i = 0; i < n_all; i++) {
        if (i > 0 && !strcmp(zones[i], zones[i - 1]))
            continue;
        if (n_zones++ < ZONES_NAMED)
            text_append(ret, "%s%s", *ret->s ? ", " : "", *zones[i] ? zones[i] : "(none)");
    }
    free(zones);
    return n_zones;
}

static void print_zones(const struct quoit_plan *p)
{
    struct text named, cost = {"costs nothing extra"};
    uint32_t n = list_zones(p, &named);

    if (p->zone_share && p->zone_permille > 1000)
        cost = text_format("as a result, %s stores %.1f times its share", p->zone_share->name,
                           p->zone_permille / 1e3);
    if (n < 2)
        layout_words("Zones", LABEL_COLUMNS,
                     "all nodes are in one: if that zone fails, every replica fails");
    else if (p->n_region_losses > 0)
        layout_words("Zones", LABEL_COLUMNS, "%u, in %zu regions; %s", n, p->n_region_losses,
                     cost.s);
    else if (n == p->n_replicas_after)
        layout_words("Zones", LABEL_COLUMNS, "unpinned keys keep one replica in each of %s; %s",
                     named.s, cost.s);
    else if (n > p->n_replicas_after)
        layout_words("Zones", LABEL_COLUMNS, "the replicas of a key are in %u of %u; %s",
                     p->n_replicas_after, n, cost.s);
    else
        layout_words("Zones", LABEL_COLUMNS, "the replicas of a key are spread over %s; %s",
                     named.s, cost.s);
}

static void print_regions(const struct quoit_plan *p)
{
    for (size_t i = 0; i < p->n_region_losses; i++)
        layout_words(i ? "" : "Regions", LABEL_COLUMNS, "%s",
                     region_loss_text(p->region_losses[i]).s);
}

/* "Plan: add n4. Nothing has been changed yet.          made at epoch 41" */
static void print_head(const struct quoit_plan *p, const char *asked)
{
    struct text head = text_format("Plan: %s. Nothing has been changed yet.", asked);
    struct text epoch = text_format("made at epoch %" PRIu64, p->epoch);
    int left = SCREEN_COLUMNS - (int)strlen(epoch.s) - (int)text_columns(head.s);

    if (left >= 2) {
        printf("%s%*s%s\n", head.s, left, "", epoch.s);
        return;
    }
    layout_words_to(stdout, "Plan:", 6, asked);
    printf("Nothing has been changed yet; %s.\n", epoch.s);
}

int plan_print(const struct quoit_plan *p, const char *asked, enum quoit_change_kind kind)
{
    int code;

    print_head(p, asked);
    code = p->is_at_once && !p->balance ? CLI_OK : print_shares(p);
    print_partitions(p);
    putchar('\n');
    if (kind == QUOIT_CHANGE_DROP)
        print_loss(p);
    if (kind == QUOIT_CHANGE_SPLIT && p->n_intervals > 0)
        layout_words("Splits", LABEL_COLUMNS,
                     "into the partitions above, whose bounds stay until you merge them");
    if (kind == QUOIT_CHANGE_MERGE && p->n_intervals > 1)
        layout_words("Merges", LABEL_COLUMNS, "the partitions above%s",
                     p->n_steps > 0 ? ", once they are on the same nodes" : "");
    if (kind == QUOIT_CHANGE_AUTO_BALANCE)
        layout_words("Auto", LABEL_COLUMNS, "the cluster rebalances itself %s",
                     p->auto_balance.by ? balance_show_auto(&p->auto_balance).s : "no longer");
    if (kind == QUOIT_CHANGE_FORGET_BALANCE)
        layout_words(
            "Forgets", LABEL_COLUMNS,
            "that rebalancing has placed %s: later plans may move them back without a warning",
            text_counted(p->n_placed, "partition").s);
    if (p->balance)
        balance_print_outcome(p, LABEL_COLUMNS);
    if (!p->is_at_once || kind == QUOIT_CHANGE_ADD)
        print_parked(p);
    print_warnings(p);
    if (balance_is_empty(p)) {
        layout_words("Moves", LABEL_COLUMNS, "none: there is nothing to commit");
        return code;
    }
    if (p->is_at_once) {
        layout_words("Moves", LABEL_COLUMNS, "none: it takes effect at once");
        print_regions(p);
        return code;
    }
    if (p->replaces)
        print_replaced(p);
    print_moves(p);
    print_left(p);
    print_time(p);
    print_replicas(p);
    print_zones(p);
    print_regions(p);
    if (p->n_steps > 0)
        layout_words("Serving", LABEL_COLUMNS,
                     "no interruption; each slot pauses briefly during its handover");
    if (p->n_refusals == 0)
        layout_words("Checks", LABEL_COLUMNS, "passed: replicas, zones, disks, quorums");
    if (p->n_steps > 0)
        layout_words("Stop it", LABEL_COLUMNS,
                     "any time: `quoit admin job pause`, or `cancel` (what has moved stays)");
    return code;
}

/* ---- JSON -------------------------------------------------------------------------------- */

static json_t *share_json(const struct quoit_share *s, enum quoit_parked parked)
{
    return FIELDS({
        field_text("node", s->name),
        field_id("id", s->id),
        field_text("zone", s->zone),
        field_int("weight", s->weight),
        field_bool("joins", s->joins),
        field_bool("up", s->up),
        field_bool("leaving", s->leaving),
        field_text("parked", status_parked_word(parked)),
        field_int("slots_before", s->slots_before),
        field_int("slots_after", s->slots_after),
        field_int("bytes_before", s->bytes_before),
        field_int("bytes_after", s->bytes_after),
        field_int("slots_in", s->n_in),
        field_int("slots_out", s->n_out),
        field_known("disk_bytes", s->disk_bytes > 0, s->disk_bytes),
        field_known("disk_used_bytes", s->disk_bytes > 0, s->disk_used_bytes),
        field_known("disk_peak_bytes", s->disk_bytes > 0, s->disk_peak_bytes),
    });
}

static json_t *step_json(const struct quoit_step *step)
{
    return FIELDS({
        field_text("kind", job_step_word(step->kind)),
        field_int("partition", step->partition),
        field_int("slot", step->slot),
        field_text("from", step->from ? step->from->name : NULL),
        field_text("to", step->to->name),
    });
}

static json_t *replaced_json(const struct quoit_plan *p)
{
    return FIELDS({
        field_int("job", p->replaces->number),
        field_text("asked", p->replaces->text),
        field_int("slots", p->replaces->n_steps),
        field_int("slots_moved", p->n_replaces_moved),
    });
}

json_t *plan_json(const struct quoit_plan *p, const char *asked, bool is_committed)
{
    json_t *nodes = json_array(), *steps = json_array();

    for (size_t i = 0; i < p->n_shares; i++)
        json_array_append_new(nodes, share_json(&p->shares[i], p->parked[i]));
    for (size_t i = 0; i < p->n_steps; i++)
        json_array_append_new(steps, step_json(&p->steps[i]));
    return FIELDS({
        field_text("asked", asked),
        field_int("epoch", p->epoch),
        field_known("job", p->job > 0, p->job),
        field_bool("committed", is_committed),
        field_bool("at_once", p->is_at_once),
        field_texts("refusals", p->refusals, p->n_refusals),
        field_texts("warnings", p->warnings, p->n_warnings),
        field_json("replaces", p->replaces ? replaced_json(p) : json_null()),
        field_int("bytes", p->n_bytes),
        field_int("cross_zone_bytes", p->cross_zone_bytes),
        field_int("lower_bound", p->lower_bound),
        field_int("slots_left", p->n_left),
        field_int("slots_pending", p->n_pending),
        field_int("replicas_before", p->n_replicas_before),
        field_int("replicas_after", p->n_replicas_after),
        field_text("zone_node", p->zone_share ? p->zone_share->name : NULL),
        field_int("zone_permille", p->zone_permille),
        field_json("region_losses", region_losses_json(p->region_losses, p->n_region_losses)),
        field_int("bytes_per_s", p->bytes_per_s),
        field_int("seconds", plan_seconds(p)),
        field_json("balance", balance_json(p)),
        field_int("placed", p->n_placed),
        field_json("auto_balance", status_auto_balance_json(&p->auto_balance)),
        field_json("nodes", nodes),
        field_json("steps", steps),
        field_json("partitions", partition_view_json(p->intervals, p->n_intervals)),
    });
}
