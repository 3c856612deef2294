// timeline: the times of the steps of a history, for the heat map and the charts.
import { h } from './dom.js';
import { css } from './parts.js';
import { clock } from './words.js';

const MINUTE_MS = 60 * 1000;

const startOf = (history, step) => history.end_ms - (history.steps.length - step) * history.step_ms;

// "14:03:05 – 14:03:10"
export function timeOf(history, step) {
  return `${clock(startOf(history, step))} – ${clock(startOf(history, step + 1))}`;
}

// Labels at round minutes, at most `most`, and none so near a side that it would stick out.
export function timeLabels(history, most) {
  const start = startOf(history, 0);
  const span = history.end_ms - start;
  const every = MINUTE_MS * ([1, 2, 5, 10, 20].find((n) => span <= n * MINUTE_MS * most) ?? 30);
  const labels = [];

  for (let ms = Math.ceil(start / every) * every; ms < history.end_ms; ms += every) {
    const x = (ms - start) / span;
    if (x > 0.02 && x < 0.98) {
      labels.push(h('span', { style: { left: css(x) } }, clock(ms).slice(0, 5)));
    }
  }
  return labels;
}
