/* charts: the last minutes of rates and latency, as small charts side by side. */
#ifndef QUOIT_CLIENT_CHARTS_H
#define QUOIT_CLIENT_CHARTS_H

#include "client/command/top/terminal.h"
#include "proto/api/quoit.h"

/* Draws the charts that fit the screen's width: a title in line y, and `height` lines below. */
void charts_draw(const struct quoit_activity *a, int y, int height);

#endif
