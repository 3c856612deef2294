"""drawing: the headline figures as one SVG, in the look of docs/drawings.

Each figure has a panel. A bar goes from zero to the median, and a line across its end is the range.
"""
import statistics
from collections.abc import Iterator
from html import escape

from samples import Series, number

RATE, CPU = "requests per second; more is better", "µs of CPU per request; less is better"
PANELS = [("put_64_per_s", "Synced puts, 64 clients", RATE),
          ("get_50_per_s", "Gets, 50 clients", RATE),
          ("put_deep_per_s", "Synced puts, pipelined", RATE),
          ("get_deep_per_s", "Gets, pipelined", RATE),
          ("put_64_cpu_us", "Synced puts, 64 clients", CPU),
          ("get_50_cpu_us", "Gets, 50 clients", CPU)]
ARMS = {"quoit3": "quoit, 3 nodes", "etcd": "etcd, 3 members", "quoit1": "quoit, 1 node",
        "redis": "Redis, 1 server", "valkey": "Valkey, 1 server", "kvrocks": "Kvrocks, 1 server"}

WIDTH, MARGIN, GAP = 780, 14, 10
COLUMNS = 2
PANEL = (WIDTH - 2 * MARGIN - (COLUMNS - 1) * GAP) // COLUMNS
HEAD, LINE, FOOT = 50, 20, 8  # heights in a panel: above the bars, of a bar, below them
NAMES, BAR = 128, 160  # widths in a panel: left of the bars, and of the longest

STYLE = """
    text { font: 13px Helvetica, Arial, sans-serif; fill: #1f2328 }
    .page { fill: #f3f5f8; stroke: #8c959f }
    .head { font-weight: bold; font-size: 14px }
    .note { fill: #4b535d }
    .right { text-anchor: end }
    .box { fill: #ffffff; stroke: #b6bec8 }
    .hot { fill: #0b5cad }
    .other { fill: #8c959f }
    .range { stroke: #1f2328; stroke-width: 1.5 }
"""


def text(x: int, y: int, words: str, classes: str = "") -> str:
    marked = f' class="{classes}"' if classes else ""
    return f'<text x="{x}" y="{y}"{marked}>{escape(words)}</text>'


def bars(arms: Series, x: int, y: int) -> Iterator[str]:
    scale = BAR / max(map(max, arms.values()))
    for arm, values in arms.items():
        median = statistics.median(values)
        yield text(x + NAMES - 8, y + 12, ARMS[arm], "right")
        yield (f'<rect x="{x + NAMES}" y="{y}" width="{median * scale:.1f}" height="14" '
               f'class="{"hot" if arm == "quoit3" else "other"}"/>')
        yield (f'<path d="M{x + NAMES + min(values) * scale:.1f} {y + 7}'
               f'H{x + NAMES + max(values) * scale:.1f}" class="range"/>')
        yield text(x + PANEL - 12, y + 12, number(median), "right")
        y += LINE


def svg(series: Series, setup: dict[str, str]) -> str:
    title = "Three nodes of quoit at quorum, beside other stores"
    parts = [text(MARGIN + 2, 27, title, "head"),
             text(WIDTH - MARGIN - 2, 27, f"medians and ranges; all on {setup['cores']} cores",
                  "note right")]
    y = 40
    for first in range(0, len(PANELS), COLUMNS):
        for i, (figure, what, unit) in enumerate(PANELS[first:first + COLUMNS]):
            arms = {arm: series[key] for arm in ARMS
                    if (key := f"compare.{figure} {arm}") in series}
            x, height = MARGIN + i * (PANEL + GAP), HEAD + LINE * len(arms) + FOOT
            parts += [f'<rect x="{x}" y="{y}" width="{PANEL}" height="{height}" rx="6" '
                      'class="box"/>', text(x + 12, y + 21, what, "head"),
                      text(x + 12, y + 39, unit, "note"), *bars(arms, x, y + HEAD)]
        y += height + GAP
    y += MARGIN - GAP
    return "\n  ".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{y}" '
        f'viewBox="0 0 {WIDTH} {y}" role="img">',
        f"<title>{title}</title>", f"<style>{STYLE}  </style>",
        "<!-- Drawn by scripts/figures. It brings its own background, for dark pages. -->",
        f'<rect x="0.5" y="0.5" width="{WIDTH - 1}" height="{y - 1}" rx="10" class="page"/>',
        *parts]) + "\n</svg>\n"
