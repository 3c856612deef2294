"""drawing: the results of a run of compare.py as one SVG, in the look of docs/drawings.

Each comparison has a panel, with bars from zero and the ratio.
"""
from html import escape

import goals

WIDTH, MARGIN, GAP = 780, 14, 10
COLUMNS = 2
PANEL = (WIDTH - 2 * MARGIN - (COLUMNS - 1) * GAP) // COLUMNS
HEAD, LINE, FOOT = 50, 20, 32  # heights in a panel: above the bars, of a bar, below them
NAMES, BAR = 140, 140  # widths in a panel: left of the bars, and of the longest

STYLE = """
    text { font: 13px Helvetica, Arial, sans-serif; fill: #1f2328 }
    .page { fill: #f3f5f8; stroke: #8c959f }
    .head { font-weight: bold; font-size: 14px }
    .note { fill: #4b535d }
    .right { text-anchor: end }
    .box { fill: #ffffff; stroke: #b6bec8 }
    .hot { fill: #0b5cad }
    .other { fill: #8c959f }
"""


def text(x, y, words, classes=""):
    marked = f' class="{classes}"' if classes else ""
    return f'<text x="{x}" y="{y}"{marked}>{escape(words).replace(" us", " µs")}</text>'


def shown(verdict):
    goal = verdict.goal
    return [name for name in (goal.arm, goal.beside, *goal.also) if name in verdict.arms]


def bars(verdict, x, y):
    goal, arms = verdict.goal, verdict.arms
    figures = {name: arms[name][goal.figure] for name in shown(verdict)}
    scale = BAR / max(figures.values())
    for name, figure in figures.items():
        yield text(x + NAMES - 8, y + 12, arms[name]["label"], "right")
        yield (f'<rect x="{x + NAMES}" y="{y}" width="{figure * scale:.1f}" height="14" '
               f'class="{"hot" if name == goal.arm else "other"}"/>')
        yield text(x + PANEL - 12, y + 12, verdict.written(name), "right")
        y += LINE


def panel(verdict, x, y, height):
    goal = verdict.goal
    better = "more" if goal.figure == goals.BETTER_IF_HIGHER else "less"
    ratio = f"{verdict.measured()} {verdict.arms[goal.beside]['label']}"
    return [f'<rect x="{x}" y="{y}" width="{PANEL}" height="{height}" rx="6" class="box"/>',
            text(x + 12, y + 21, goal.what, "head"),
            text(x + 12, y + 39, f"{goals.FIGURES[goal.figure][0]}; {better} is better", "note"),
            *bars(verdict, x, y + HEAD),
            text(x + 12, y + height - 12, ratio)]


def svg(run):
    verdicts = [verdict for verdict in goals.verdicts(run) if verdict.goal.beside]
    title = "quoit compared with other stores"
    parts = [text(MARGIN + 2, 27, title, "head"),
             text(WIDTH - MARGIN - 2, 27, "one run on one machine", "note right")]
    y = 40
    verdicts.sort(key=lambda verdict: -len(shown(verdict)))  # neighbours are equally high
    for first in range(0, len(verdicts), COLUMNS):
        row = verdicts[first:first + COLUMNS]
        height = HEAD + LINE * max(len(shown(verdict)) for verdict in row) + FOOT
        for i, verdict in enumerate(row):
            parts += panel(verdict, MARGIN + i * (PANEL + GAP), y, height)
        y += height + GAP
    y += MARGIN - GAP
    return "\n  ".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{y}" '
        f'viewBox="0 0 {WIDTH} {y}" role="img">',
        f"<title>{title}</title>", f"<style>{STYLE}  </style>",
        "<!-- Drawn by tests/bench/compare.py. It brings its own background, for dark pages. -->",
        f'<rect x="0.5" y="0.5" width="{WIDTH - 1}" height="{y - 1}" rx="10" class="page"/>',
        *parts]) + "\n</svg>\n"
