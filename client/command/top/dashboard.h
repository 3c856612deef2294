/* dashboard: the UI state of `quoit top`, and its key bindings. It draws the whole screen:
 *
 *     the cluster's health, or that it does not respond; why metrics are missing
 *     a view: the overview or a list; or a pane on top of it: details, all problems, the help
 *     the names of the views
 *     the available keys
 */
#ifndef QUOIT_CLIENT_DASHBOARD_H
#define QUOIT_CLIENT_DASHBOARD_H

#include "client/command/top/list.h"

#define DASHBOARD_VIEWS 8

enum dashboard_pane {
    DASHBOARD_NO_PANE,
    DASHBOARD_DETAILS,
    DASHBOARD_WRONG,
    DASHBOARD_HELP
};

struct dashboard {
    struct poller *poller;
    int view;                           /* 0 is the overview */
    struct list lists[DASHBOARD_VIEWS]; /* of each view */
    struct list nodes;                  /* of the overview, above its keys */
    bool is_on_nodes;                   /* the choice is there */
    enum dashboard_pane over;
    struct buf pane;
    int scroll; /* lines of the pane above the screen */
};

void dashboard_init(struct dashboard *d, struct poller *poller);
void dashboard_deinit(struct dashboard *d);
/* Obeys a key (enum press), and tells the poller what is needed now. Other keys do nothing. */
void dashboard_press(struct dashboard *d, int key);
void dashboard_draw(struct dashboard *d);

#endif
