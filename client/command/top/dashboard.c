/* dashboard: see dashboard.h. */
#include "client/command/top/dashboard.h"

#include "client/command/top/overview.h"
#include "client/command/top/rows.h"
#include "proto/json/status_json.h"

#define FOOT_LINES 2
#define FOOT_HEIGHT_MIN 8 /* a lower screen has no foot */
#define HEAD_LINES_MAX 3  /* of a sentence above the view */
#define FAR 1000000       /* rows or lines: more than any list or pane has */

static const struct {
    const char *name;
    const struct list_kind *kind;
} views[DASHBOARD_VIEWS] = {{"all", &rows_keys},        {"nodes", &rows_nodes},
                            {"keys", &rows_keys},       {"partitions", &rows_partitions},
                            {"buckets", &rows_buckets}, {"users", &rows_users},
                            {"slow", &rows_slow},       {"clients", &rows_clients}};

static const char *const help[][2] = {
    {"1 to 8", "a view; Tab, Left and Right go to the next one"},
    {"Up, Down", "choose a row; also j, k, Page Up, Page Down, Home, End"},
    {"Enter", "show details of that row; Esc goes back"},
    {"s, <, >", "sort by the next column; r reverses the order"},
    {"w", "all problems and hot spots, and what to do"},
    {"p, Space", "pause or resume"},
    {"q", "quit"},
    {"", ""},
    {"rates", "cover client requests in the last two seconds. The rates of keys are estimates."},
    {"share", "of all requests in the cluster. Bars compare the rows' requests."},
    {"P50, P99", "median and 99th percentile of a node's request latency. The chart shows the P99 "
                 "of the slowest node."},
    {"(!)", "something is wrong with this node; Enter shows details"},
    {"(hidden)", "a key that you may not read"},
    {"scripts", "quoit admin hot, admin slow and admin clients print the same, also as JSON"}};

/* ---- keys ---------------------------------------------------------------------------------- */

static struct list *chosen_list(struct dashboard *d)
{
    return d->view == 0 && d->is_on_nodes ? &d->nodes : &d->lists[d->view];
}

static void report_poller(struct dashboard *d)
{
    const struct list *l = &d->lists[d->view];

    d->poller->parts = d->view == 0 ? QUOIT_ACTIVITY_HISTORY : l->kind->part;
    d->poller->ranking = l->kind->columns[l->sort].ranking;
}

void dashboard_init(struct dashboard *d, struct poller *poller)
{
    *d = (struct dashboard){.poller = poller, .nodes.kind = &rows_nodes};
    for (int i = 0; i < DASHBOARD_VIEWS; i++)
        d->lists[i] = (struct list){.kind = views[i].kind, .sort = views[i].kind->first_sort};
    report_poller(d);
}

void dashboard_deinit(struct dashboard *d)
{
    buf_deinit(&d->pane);
}

/* The key of a pane also puts it away. */
static void turn_to(struct dashboard *d, int view, enum dashboard_pane over)
{
    d->view = (view + DASHBOARD_VIEWS) % DASHBOARD_VIEWS;
    d->over = over == d->over ? DASHBOARD_NO_PANE : over;
    d->scroll = 0;
}

/* The rows or lines that a key moves down by; 0 for other keys. */
static int distance_of(int key)
{
    int page = terminal_height() * 3 / 4;

    switch (key) {
    case PRESS_UP:
        return -1;
    case PRESS_DOWN:
        return 1;
    case PRESS_PAGE_UP:
        return -page;
    case PRESS_PAGE_DOWN:
        return page;
    case PRESS_HOME:
        return -FAR;
    case PRESS_END:
        return FAR;
    default:
        return 0;
    }
}

static void press_in_pane(struct dashboard *d, int key)
{
    int scroll = d->scroll + distance_of(key);

    d->scroll = scroll < 0 ? 0 : scroll < FAR ? scroll : FAR;
    if (key == PRESS_ENTER || key == PRESS_ESCAPE || key == PRESS_BACK)
        turn_to(d, d->view, DASHBOARD_NO_PANE);
}

static void press_in_list(struct dashboard *d, struct list *l, int key)
{
    if (l == &d->lists[0] && l->n_drawn == 0 && distance_of(key)) {
        d->is_on_nodes = list_move(&d->nodes, d->poller, 0);
    } else if (l == &d->lists[0] && key == PRESS_UP && l->at == 0) {
        l->is_held = false;
        d->is_on_nodes = list_move(&d->nodes, d->poller, d->nodes.n_drawn - 1);
    } else if (l == &d->nodes && key == PRESS_DOWN && l->at + 1 == l->n_rows) {
        d->is_on_nodes = d->lists[0].n_drawn == 0;
    } else if (distance_of(key)) {
        list_move(l, d->poller, distance_of(key));
    } else if (key == PRESS_ENTER && list_move(l, d->poller, 0)) {
        list_describe(l, d->poller, &d->pane);
        turn_to(d, d->view, DASHBOARD_DETAILS);
    } else if (key == 's' || key == '>' || key == '<') {
        list_sort_next(l, key == '<' ? -1 : 1);
    } else if (key == 'r') {
        l->is_reversed = !l->is_reversed;
        list_move(l, d->poller, -FAR);
    } else if (key == PRESS_ESCAPE || key == PRESS_BACK) {
        d->is_on_nodes = false;
        turn_to(d, 0, DASHBOARD_NO_PANE);
    }
}

void dashboard_press(struct dashboard *d, int key)
{
    if (key >= '1' && key < '1' + DASHBOARD_VIEWS)
        turn_to(d, key - '1', DASHBOARD_NO_PANE);
    else if (key == PRESS_LEFT || key == PRESS_RIGHT)
        turn_to(d, d->view + (key == PRESS_LEFT ? -1 : 1), DASHBOARD_NO_PANE);
    else if (key == '?' || key == 'h' || key == 'w')
        turn_to(d, d->view, key == 'w' ? DASHBOARD_WRONG : DASHBOARD_HELP);
    else if ((key == 'p' || key == ' ') && d->poller->status)
        poller_pause(d->poller, !d->poller->is_paused);
    else if (d->over)
        press_in_pane(d, key);
    else
        press_in_list(d, chosen_list(d), key);
    report_poller(d);
}

/* ---- the head ------------------------------------------------------------------------------ */

static void draw_head_line(struct pen *pen, enum style style, const char *label, const char *text)
{
    int last = pen->y + HEAD_LINES_MAX < pen->end ? pen->y + HEAD_LINES_MAX : pen->end;
    int indent = (int)strlen(label) < OVERVIEW_INDENT ? OVERVIEW_INDENT : (int)strlen(label) + 2;
    struct pen cut = {.y = pen->y, .end = last};

    terminal_words(&cut, style, label, indent, text);
    pen->y = cut.y < last ? cut.y : last;
}

static struct text show_failure(const struct poller_request *ask)
{
    if (ask->code == 0 || ask->code == -QUOIT_ERR_DEADLINE)
        return text_format("the cluster does not answer");
    if (ask->code == -QUOIT_ERR_UNREACHABLE)
        return text_format("no node answers (%s)", ask->why.s);
    if (ask->code == -QUOIT_ERR_UNSUPPORTED)
        return text_format("%s runs an older quoitd, which does not count what is hot",
                           ask->node.s);
    return ask->why;
}

/* Those that are down need no mention: no client sends them anything. */
static struct text show_unheard(const struct poller *f)
{
    struct text names = {""};

    for (size_t i = 0; i < f->status->n_members; i++) {
        const struct quoit_member *m = &f->status->members[i];

        if (f->parts_heard && m->state == QUOIT_UP && !rows_activity_of(f, m))
            text_append(&names, " %s", m->name);
    }
    return names;
}

/* An old verdict is not shown: HEALTHY would be believed. */
static void draw_head(const struct poller *f, struct pen *pen)
{
    static const enum style styles[] = {STYLE_PLAIN, STYLE_GOOD, STYLE_WARNING, STYLE_BAD};
    const struct poller_request *activity = &f->asks[POLLER_ACTIVITY];

    if (!f->status) {
        draw_head_line(pen, STYLE_STRONG, "ASKING", "No node has answered yet.");
        return;
    }
    if (poller_is_stale(f, POLLER_STATUS)) {
        draw_head_line(pen, STYLE_BAD, "NO ANSWER",
                       text_format("What you see is %s old: %s.%s", poller_age(f, POLLER_STATUS).s,
                                   show_failure(&f->asks[POLLER_STATUS]).s,
                                   f->is_paused ? "" : " Trying again.")
                           .s);
        return;
    }
    draw_head_line(pen, styles[f->status->verdict], status_verdict_word(f->status->verdict),
                   f->status->text);
    if (poller_is_stale(f, POLLER_ACTIVITY) && activity->heard_ms)
        draw_head_line(pen, STYLE_WARNING, "NOTE",
                       text_format("Everything except the nodes is %s old: %s.",
                                   poller_age(f, POLLER_ACTIVITY).s, show_failure(activity).s)
                           .s);
    else if (poller_is_stale(f, POLLER_ACTIVITY))
        draw_head_line(pen, STYLE_WARNING, "NOTE",
                       text_format("Only the status is shown: %s.", show_failure(activity).s).s);
    else if (*show_unheard(f).s)
        draw_head_line(
            pen, STYLE_WARNING, "NOTE",
            text_format("The totals exclude client traffic to%s: no answer, or an older quoitd.",
                        show_unheard(f).s)
                .s);
}

/* ---- the foot ------------------------------------------------------------------------------ */

static void draw_tabs(const struct dashboard *d, int y)
{
    int x = 0, first = terminal_width() < SCREEN_COLUMNS ? d->view : 0;

    terminal_restyle(y, terminal_width(), STYLE_CHOSEN);
    for (int i = first; i < DASHBOARD_VIEWS; i++)
        x = terminal_put(y, x, FAR, i == d->view ? STYLE_STRONG : STYLE_CHOSEN,
                         text_format(i == d->view ? "[%d %s]" : " %d %s ", i + 1, views[i].name).s);
}

static int draw_hint(int y, int x, const char *key, const char *words)
{
    x = terminal_put(y, x + 1, FAR, STYLE_ACCENT, key);
    return terminal_put(y, x + 1, FAR, STYLE_FAINT, words) + 1;
}

static void draw_hints(const struct dashboard *d, int y, bool is_cut)
{
    const struct poller *f = d->poller;
    int x = 0;

    if (f->is_paused)
        x = terminal_put(y, 1, FAR, STYLE_WARNING,
                         text_format("PAUSED, %s old", poller_age(f, POLLER_STATUS).s).s) +
            1;
    x = draw_hint(y, x, "q", "quit");
    x = draw_hint(y, x, "?", "help");
    x = draw_hint(y, x, "p", f->is_paused ? "resume" : "pause");
    if (d->over) {
        x = draw_hint(y, x, "Esc", "back");
        if (is_cut)
            draw_hint(y, x, "Up Down", "scroll");
        return;
    }
    x = draw_hint(y, x, "Enter", "details");
    x = draw_hint(y, x, "s", "sort");
    if (!f->is_paused)
        draw_hint(y, x, "w", "what to do");
}

/* ---- the whole ----------------------------------------------------------------------------- */

/* True if the pane is longer than the screen. */
static bool draw_pane(struct dashboard *d, struct pen *pen)
{
    struct pen measure = {0};
    int n_outside;

    if (d->over != DASHBOARD_DETAILS)
        d->pane.len = 0;
    for (size_t i = 0; d->over == DASHBOARD_HELP && i < sizeof(help) / sizeof(help[0]); i++)
        text_pane_line(&d->pane, help[i][0], "%s", help[i][1]);
    if (d->over == DASHBOARD_WRONG && d->poller->status)
        overview_describe(d->poller, &d->pane);
    if (d->over == DASHBOARD_DETAILS && !list_describe(chosen_list(d), d->poller, &d->pane))
        draw_head_line(pen, STYLE_WARNING, "GONE", "from the list. This is how it was last seen.");
    text_pane_draw(&d->pane, &measure);
    pen->top = ++pen->y;
    n_outside = measure.y > pen->end - pen->top ? measure.y - (pen->end - pen->top) : 0;
    d->scroll = d->scroll < n_outside ? d->scroll : n_outside;
    pen->y -= d->scroll;
    text_pane_draw(&d->pane, pen);
    return n_outside > 0;
}

void dashboard_draw(struct dashboard *d)
{
    const struct poller *f = d->poller;
    int height = terminal_height(), n_head;
    struct pen pen = {.end = height < FOOT_HEIGHT_MIN ? height : height - FOOT_LINES};
    bool is_cut = false;

    terminal_erase();
    draw_head(f, &pen);
    n_head = pen.y;
    if (d->over) {
        is_cut = draw_pane(d, &pen);
    } else if (f->status && d->view == 0) {
        overview_draw(f, &d->nodes, &d->lists[0], d->is_on_nodes, &pen);
    } else if (f->status) {
        pen.y += height >= FOOT_HEIGHT_MIN;
        list_draw(&d->lists[d->view], f, &pen, true);
    }
    for (int y = n_head; poller_is_stale(f, POLLER_STATUS) && !d->over && y < pen.end; y++)
        terminal_restyle(y, terminal_width(), STYLE_FAINT);
    draw_tabs(d, pen.end);
    draw_hints(d, pen.end + 1, is_cut);
    terminal_show();
}
