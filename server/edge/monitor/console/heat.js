// heat: the heat map. Time runs to the right and keys downwards; a line is one or more partitions.
//
// The colour follows the square root of the rate, so that one very hot line leaves the others
// visible. The scale reaches at least some times the mean: an even load must not look like fire.
import { Cursor, tip } from './cursor.js';
import { byId, bytesOfUser, fill, h } from './dom.js';
import { roundUp, surface } from './paint.js';
import { choice, css } from './parts.js';
import { ownBuckets, tenantsOf } from './placement.js';
import { timeLabels, timeOf } from './timeline.js';
import { counted, duration, mark, rate } from './words.js';

const KINDS = { requests: 'All', reads: 'Reads', writes: 'Writes' };
const SPANS = { minutes: '5 min', hour: '1 hour' };
const TOP_OVER_MEAN = 12;
const KEY_LABELS = 8;
const TENANT_LABELS = 20; // as many as the axis has room for

const picture = byId('heat-picture');
const cursor = new Cursor(picture, drawOver);
let map = null; // what measure() returns

function measure(history, kind) {
  const rates = history.lines.map((line) => history.steps.map((_, i) => (
    (kind === 'writes' ? 0 : line.reads_per_s[i])
    + (kind === 'reads' ? 0 : line.writes_per_s[i]))));
  const known = history.steps.filter((step) => step.known).length;
  const means = rates.map((row) => row.reduce((a, b) => a + b, 0) / (known || 1));
  const mean = means.reduce((a, b) => a + b, 0) / (means.length || 1);
  let peak = { value: 0 };

  rates.forEach((row, line) => row.forEach((value, step) => {
    if (value >= peak.value) peak = { value, step, line };
  }));
  const top = roundUp(Math.max(peak.value, mean * Math.min(TOP_OVER_MEAN, rates.length), 1));
  return { history, kind, rates, known, means, peak, top };
}

// The keys of a line, or its partitions where there are no keys to show.
function keysOf({ shown, first, partitions }) {
  const noun = map.history.bucket ? 'position' : 'partition';

  if (shown) return bytesOfUser(shown);
  if (partitions === 1) return h('b', `${noun} ${first}`);
  return h('b', `${noun}s ${first}–${first + partitions - 1}`);
}

function drawCells() {
  const { pen, width, height, colour, heat, snap } = surface(picture.firstElementChild);
  if (!map) return;
  const { history: { steps }, rates, top } = map;
  const x = (step) => snap((step * width) / steps.length);
  const y = (line) => snap((line * height) / rates.length);
  const gap = Math.min(x(1), y(1)) >= 8 ? 1 : 0;
  const cells = new Map(); // by colour: to set one costs more than to paint a cell

  // Hatching, which stays where no node ran.
  pen.strokeStyle = colour('line');
  for (let left = -height; left < width; left += 9) {
    pen.moveTo(left, height);
    pen.lineTo(left + height, 0);
  }
  pen.stroke();
  steps.forEach((step, i) => {
    if (!step.known) return;
    pen.clearRect(x(i), 0, x(i + 1) - x(i), height);
    rates.forEach((row, line) => {
      const shade = heat(Math.sqrt(row[i] / top));

      if (!cells.has(shade)) cells.set(shade, []);
      cells.get(shade).push([x(i), y(line), x(i + 1) - x(i) - gap, y(line + 1) - y(line) - gap]);
    });
  });
  for (const [shade, boxes] of cells) {
    pen.fillStyle = shade;
    boxes.forEach((box) => pen.fillRect(...box));
  }
}

function drawMeans() {
  const { pen, width, height, colour, snap } = surface(byId('heat-means').firstElementChild);
  const most = Math.max(...map?.means ?? []);
  const y = (line) => snap((line * height) / map.means.length);

  map?.means.forEach((mean, line) => {
    pen.fillStyle = colour(mean === most ? 'quiet' : 'part');
    pen.fillRect(0, y(line), (width * mean) / most, y(line + 1) - y(line) - (y(1) >= 4 ? 1 : 0));
  });
}

function drawScale() {
  const [canvas, labels] = byId('heat-scale').children;
  const { pen, width, height, heat } = surface(canvas);

  for (let x = 0; x < width; x++) {
    pen.fillStyle = heat(x / width);
    pen.fillRect(x, 0, 2, height);
  }
  fill(labels, map && [0, 0.05, 0.25, 0.5, 1].map((share) => (
    h('span', { style: { left: css(Math.sqrt(share)) } }, mark(rate(share * map.top)),
      share === 1 && '/s'))));
}

// Each label stands beside the first line of its tenant. Where room is short, the busier get it.
function tenantLabels(tenants, { means }) {
  const load = (i) => means.slice(tenants[i][1], tenants[i + 1]?.[1]).reduce((a, b) => a + b);
  const kept = [];

  for (const i of [...tenants.keys()].sort((a, b) => load(b) - load(a))) {
    const isApart = ([, at]) => Math.abs(at - tenants[i][1]) >= means.length / TENANT_LABELS;
    if (kept.every(isApart)) kept.push(tenants[i]);
  }
  return tenants.filter((tenant) => kept.includes(tenant)).map(([name, at]) => (
    h('span', { style: { top: css((at + 0.5) / means.length) } }, bytesOfUser(name))));
}

// Without tenants, each label stands at the upper edge of its line, and says where that begins.
function keyLabels({ lines, bucket }, status) {
  const tenants = tenantsOf(status.buckets.find((b) => b.bucket === bucket),
    lines.map((line) => line.shown));
  if (tenants.length > 0) return tenantLabels(tenants, map);
  const lowOf = (bounds) => (bounds.startsWith('..') ? 'start' : bounds.split(' ..')[0]);
  const every = Math.ceil(lines.length / KEY_LABELS);

  return lines.map((line, i) => i % every === 0 && h('span',
    { style: { top: css(i / lines.length) } },
    bucket && line.shown ? bytesOfUser(lowOf(line.shown)) : line.first));
}

function emptiness() {
  if (!map) return 'No history yet.';
  if (!map.known) {
    return `The nodes have just started. The first column takes ${duration(map.history.step_ms)}.`;
  }
  return !map.peak.value && `No ${map.kind} in this time range.`;
}

function cellWords([step, line]) {
  const { history } = map;
  const { reads_per_s: reads, writes_per_s: writes, partitions, shown } = history.lines[line];

  return [
    h('span', keysOf(history.lines[line]),
      shown && partitions > 1 && h('small', ` ${counted(partitions, 'partition')}`)),
    history.steps[step].known
      ? h('span', h('b', rate(reads[step])), ' reads/s, ', h('b', rate(writes[step])), ' writes/s')
      : h('span', 'no reporting node was running then'),
    h('small', timeOf(history, step)),
  ];
}

// What lies over the cells: the cursor, or why there is nothing to see.
function drawOver() {
  const [columns, rows] = [map?.history.steps.length, map?.rates.length];
  const at = cursor.within(columns ?? 0, rows);

  if (!at) return fill(byId('heat-over'), emptiness() && h('p.empty', h('span', emptiness())));
  const [left, top] = [at[0] / columns, at[1] / rows];
  const style = { left: css(left), top: css(top), width: css(1 / columns), height: css(1 / rows) };
  fill(byId('heat-over'), h('div.cell', { style }),
    tip(left + 0.5 / columns, top + 0.5 / rows, cellWords(at)));
  return cellWords(at);
}

function choices(status, view) {
  const own = ownBuckets(status);
  const option = (id, label) => (
    h('option', { key: id, value: id, selected: view.bucket === String(id) && '' }, label));

  return [
    own.length > 0 && h('select', { name: 'bucket', 'aria-label': 'Bucket' },
      option(0, 'Shared ring'), own.map((b) => option(b.id, b.bucket))),
    choice(view, 'kind', 'Requests in the heat map', KINDS),
    choice(view, 'span', 'Time range of the heat map and the charts', SPANS),
  ];
}

export function showHeat({ told, history, view }) {
  const peak = (map = history && measure(history, view.kind))?.peak;
  const lines = history?.bucket ? `the keys of ${history.bucket}` : 'the shared ring';

  cursor.start = peak?.value ? [peak.step, peak.line] : [Infinity, 0];
  fill(byId('heat-about'), map && `${view.kind} per second across ${lines}`);
  fill(byId('heat-choices'), choices(told.status, view));
  fill(byId('heat-keys'), map && keyLabels(history, told.status));
  byId('heat-keys').style.width = `${1 + Math.max(3,
    ...[...byId('heat-keys').children].map((label) => label.textContent.length))}ch`;
  fill(byId('heat-times'), map && timeLabels(history, 6));
  fill(byId('heat-peak'), peak?.value > 0 && [
    'Hottest: ', keysOf(history.lines[peak.line]), ' with ', h('b', rate(peak.value)),
    ` ${view.kind}/s at ${timeOf(history, peak.step)}.`,
  ], map?.known < history?.steps.length && ' Hatched: before the nodes started.');
  drawCells();
  drawMeans();
  drawScale();
  drawOver();
}
