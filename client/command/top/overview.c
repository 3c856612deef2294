/* overview: see overview.h. */
#include "client/command/top/overview.h"

#include "client/command/top/charts.h"
#include "client/command/top/rows.h"
#include "proto/json/status_json.h"
#include "proto/os/clocks.h"

#define JOB_SHOWN_MS 60000u /* after its end */
#define JOB_BAR_WIDTH 12
#define SCREEN_PER_SENTENCE 10 /* lines of the screen for each line of a sentence */
#define ROOM_PER_CHART_LINE 6
#define CHART_LINES_MAX 6
#define LISTS_LINES_MIN 8 /* below this, the charts and the finding give way */
#define KEYS_LINES_MIN 4  /* a blank line, the titles and two keys */

static int least(int a, int b)
{
    return a < b ? a : b;
}

/* A sentence that is cut if it would take too much of the screen. A zeroed pen measures it. */
static void draw_sentence(struct pen *pen, enum style style, const char *label, const char *text)
{
    int n_lines = terminal_height() / SCREEN_PER_SENTENCE, last = pen->y + (n_lines ? n_lines : 1);
    struct pen cut = {.y = pen->y, .end = least(pen->end, last)};

    terminal_words(&cut, style, label, OVERVIEW_INDENT, text);
    pen->y = least(cut.y, last);
}

/* The first problem, which is the gravest. */
static void draw_problem(const struct poller *f, struct pen *pen)
{
    const struct quoit_status *s = f->status;

    if (s->n_problems == 0)
        return;
    struct quoit_problem first = redact_problem(s->problems, f->reads_all), *p = &first;

    draw_sentence(
        pen, status_is_note(p) ? STYLE_WARNING : STYLE_BAD, status_is_note(p) ? "NOTE" : "WRONG",
        s->n_problems == 1 ? p->text
                           : text_format("(1 of %zu; w shows all) %s", s->n_problems, p->text).s);
    if (*p->advice)
        draw_sentence(pen, STYLE_WARNING, "TO DO", p->advice);
}

static bool has_job(const struct poller *f)
{
    return f->job &&
           (!job_has_ended(f->job->job) || clock_wall_ms() < f->job->job->ended_ms + JOB_SHOWN_MS);
}

static struct text show_progress(const struct job_view *v)
{
    if (v->fraction < 0)
        return job_show(v);
    return text_format("%.0f %%  %s", v->fraction * 100, job_show(v).s);
}

static void draw_job(const struct poller *f, struct pen *pen)
{
    const struct job_view *v = f->job;
    int x = OVERVIEW_INDENT;

    draw_sentence(
        pen, STYLE_ACCENT, text_format("JOB %u", v->job->number).s,
        text_format("%s: %s", redact_job(v->job->text, f->reads_all).s, job_state_word(v->job)).s);
    if (job_has_ended(v->job) || pen->y >= pen->end)
        return;
    if (v->fraction >= 0) {
        x = terminal_put(pen->y, x, 1, STYLE_FAINT, "[");
        terminal_bar(pen->y, x, JOB_BAR_WIDTH, STYLE_ACCENT, v->fraction);
        x = terminal_put(pen->y, x + JOB_BAR_WIDTH, 2, STYLE_FAINT, "] ");
    }
    terminal_put(pen->y++, x, INT_MAX, STYLE_PLAIN, show_progress(v).s);
}

static void draw_finding(const struct quoit_activity *a, struct pen *pen)
{
    if (a->n_findings == 0)
        return;
    draw_sentence(pen, STYLE_WARNING, "HOT", rows_show_finding(a->findings[0]).s);
    draw_sentence(pen, STYLE_WARNING, "FIX", a->findings[0]->advice);
}

void overview_draw(const struct poller *f, struct list *nodes, struct list *keys, bool is_on_nodes,
                   struct pen *pen)
{
    struct pen finding = {0}, part = {0};
    int n_wanted = (int)rows_nodes.count(f) + 1, room; /* lines, with the titles */
    bool has_keys;

    draw_problem(f, pen);
    if (has_job(f))
        draw_job(f, pen);
    pen->y++;
    draw_finding(&f->activity, &finding);
    part.end = pen->end - (pen->end - pen->y - finding.y >= LISTS_LINES_MIN ? finding.y : 0);
    if (f->parts_heard && part.end - pen->y >= LISTS_LINES_MIN + 2) {
        int height = least((part.end - pen->y) / ROOM_PER_CHART_LINE, CHART_LINES_MAX);

        charts_draw(&f->activity, pen->y, height);
        pen->y += 1 + height + (height > 1);
    }
    room = part.end - pen->y;
    has_keys = f->parts_heard && room >= 2 * KEYS_LINES_MIN - 1;
    if (has_keys)
        room = n_wanted <= room - KEYS_LINES_MIN ? n_wanted : room / 2;
    if (!is_on_nodes)
        *nodes =
            (struct list){.kind = &rows_nodes, .sort = n_wanted > room ? ROWS_NODES_BY_RATE : 0};
    list_draw(nodes, f, &(struct pen){.y = pen->y, .end = pen->y + room}, is_on_nodes);
    keys->n_drawn = 0;
    if (!has_keys)
        return;
    part.y = pen->y + room + 1;
    list_draw(keys, f, &part, !is_on_nodes);
    pen->y = part.y + (part.y < part.end);
    draw_finding(&f->activity, pen);
}

void overview_describe(const struct poller *f, struct buf *pane)
{
    text_pane_line(pane, "verdict", "%s: %s", status_verdict_word(f->status->verdict),
                   f->status->text);
    rows_describe_problems(f, NULL, pane);
    for (size_t i = 0; i < f->activity.n_findings; i++)
        rows_describe_finding(f->activity.findings[i], pane);
    if (f->status->n_problems + f->activity.n_findings == 0)
        text_pane_line(pane, "to do", "nothing");
    if (!has_job(f))
        return;
    text_pane_gap(pane);
    text_pane_line(pane, text_format("job %u", f->job->job->number).s, "%s: %s",
                   redact_job(f->job->job->text, f->reads_all).s, job_state_word(f->job->job));
    if (!job_has_ended(f->job->job))
        text_pane_line(pane, "", "%s", show_progress(f->job).s);
    if (f->job->why)
        text_pane_line(pane, "WAITS", "%s", f->job->why);
}
