// charts: rates, latencies and bytes of the whole cluster, over the time of the heat map. The
// legend has the figures of the last step, or of the step that is pointed at.
import { Cursor } from './cursor.js';
import { byId, fill, h } from './dom.js';
import { roundUp } from './paint.js';
import { css, head, legendItem } from './parts.js';
import { timeLabels, timeOf } from './timeline.js';
import { bytes, mark, micros, rate } from './words.js';

// curves: [label, field of a step, colour]. A latency of 0 was not measured, and leaves a gap.
const CHARTS = [{
  title: 'Requests/s',
  show: rate,
  curves: [['reads', 'reads_per_s', 'blue'], ['writes', 'writes_per_s', 'teal'],
    ['errors', 'errors_per_s', 'bad']],
}, {
  title: 'Latency',
  show: micros,
  hasGaps: true,
  curves: [['p50', 'p50_us', 'quiet'], ['p99', 'p99_us', 'violet']],
}, {
  title: 'Bytes/s',
  show: bytes,
  isBinary: true,
  curves: [['read', 'read_bytes_per_s', 'blue'], ['written', 'write_bytes_per_s', 'teal']],
}];

const cursors = new WeakMap(); // by element
let history = null;

const valuesOf = (chart, field) => history.steps.map((step) => (
  step.known && (step[field] || !chart.hasGaps) ? step[field] : null));

// In a box of 1 by 1.
function curve(values, top, colour) {
  const runs = [[]];

  values.forEach((value, i) => {
    if (value === null) runs.push([]);
    else runs.at(-1).push([(i + 0.5) / values.length, 1 - value / top].map((v) => v.toFixed(4)));
  });
  const path = (close) => runs.filter((run) => run.length)
    .map((run) => `M${run.join('L')}${close(run)}`).join('');
  return h('g', { style: { color: `var(--${colour})` } },
    h('path.area', { d: path((run) => `V1H${run[0][0]}z`) }),
    h('path.curve', { d: path(() => 'h0') }));
}

function card(chart, pointed) {
  const all = chart.curves.map(([, field]) => valuesOf(chart, field));
  const most = Math.max(2, ...all.flat());
  const unit = chart.isBinary ? 1024 ** Math.floor(Math.log2(most) / 10) : 1;
  const top = roundUp(most / unit) * unit;
  const step = pointed ?? history.steps.length - 1;
  const label = `${chart.title}. Use the arrow keys to move through time.`;
  const level = (share) => h('span', { style: { top: css(1 - share) } },
    share ? all.flat().some(Boolean) && mark(chart.show(top * share)) : 0);

  return h('section.card', { 'aria-label': chart.title },
    head(chart.title, null, h('ul.legend', chart.curves.map(([name, , colour], i) => (
      legendItem(colour, name, chart.show(all[i][step])))))),
    h('div.plot',
      h('div.y-axis', { 'aria-hidden': 'true' }, [0, 0.5, 1].map(level)),
      h('div.picture', { tabindex: 0, role: 'application', 'aria-label': label },
        h('svg', { viewBox: '0 0 1 1', preserveAspectRatio: 'none', 'aria-hidden': 'true' },
          h('path.rules', { d: 'M0 0H1M0 .5H1M0 1H1' }),
          all.map((values, i) => values.some(Boolean) && curve(values, top, chart.curves[i][2])),
          pointed !== undefined && h('path.now', { d: `M${(step + 0.5) / all[0].length} 0V1` }))),
      h('div.x-axis', { 'aria-hidden': 'true' }, pointed === undefined ? timeLabels(history, 5)
        : h('span', { style: { left: '50%' } }, timeOf(history, step)))));
}

// All charts show the step that is pointed at in one of them. Returns it in words, for `asked`.
function draw(asked) {
  const pictures = () => [...byId('charts').querySelectorAll('.picture')];
  const pointed = [pictures()[asked], ...pictures()]
    .map((picture) => cursors.get(picture)?.within(history?.steps.length ?? 0)?.[0])
    .find((step) => step !== undefined);

  fill(byId('charts'), history && CHARTS.map((chart) => card(chart, pointed)));
  pictures().forEach((picture, i) => {
    if (!cursors.has(picture)) cursors.set(picture, new Cursor(picture, () => draw(i)));
    cursors.get(picture).start = [history.steps.length - 1, 0];
  });
  return pointed !== undefined && [timeOf(history, pointed), CHARTS[asked]?.curves.map(
    ([name, field]) => `${name} ${CHARTS[asked].show(valuesOf(CHARTS[asked], field)[pointed])}`)];
}

export function showCharts(state) {
  history = state.history;
  draw();
}
