// ring: the shared ring. From the outside in: rays for the busiest partitions, the partitions in
// the colours of their states, and the nodes, with arrows for what moves. Threads lead from one
// partition, the cluster's busiest or the one pointed at, to the nodes that hold it.
import { Cursor } from './cursor.js';
import { byId, fill, visible } from './dom.js';
import { surface } from './paint.js';
import { legendItem } from './parts.js';
import { Placement, STATES, legendOf, ownBuckets } from './placement.js';
import { byName, counted, rate, some } from './words.js';

const TURN = 2 * Math.PI;
const RUNS = 128;
const NAMED_NODES = 10; // more are dots without names
const ARROWS = 48; // more would be a blot
// Shares of the picture's radius.
const NODES = 0.48;
const DOTS = 0.65;
const INNER = 0.72;
const OUTER = 0.85;

const picture = byId('ring-picture');
const cursor = new Cursor(picture, draw, (x, y, { width, height }) => {
  const angle = Math.atan2((x - 0.5) * width, (0.5 - y) * height);
  return [Math.floor(((angle / TURN + 1) % 1) * (placement?.n ?? 0)), 0];
});
let placement = null;

// A share of a turn, clockwise from the top.
const angleOf = (turn) => (turn - 0.25) * TURN;
const pointAt = (turn, r) => [r * Math.cos(angleOf(turn)), r * Math.sin(angleOf(turn))];

function sector(pen, [from, to], inner, outer, colour) {
  pen.beginPath();
  pen.arc(0, 0, outer, angleOf(from), angleOf(to));
  pen.arc(0, 0, inner, angleOf(to), angleOf(from), true);
  pen.fillStyle = colour;
  pen.fill();
}

function drawPartitions({ pen, colour }, radius) {
  const gap = 0.14 / RUNS;
  const colours = STATES.map((state) => colour(state.colour));

  for (const run of placement.runs(RUNS)) {
    const span = [run.first / placement.n + gap, run.end / placement.n - gap];
    const foot = OUTER * radius + 3;
    let from = INNER * radius;

    run.shares.forEach((share, state) => {
      const to = from + share * (OUTER - INNER) * radius;
      if (share) sector(pen, span, from, to, colours[state]);
      from = to;
    });
    if (run.heat) {
      sector(pen, span, foot, foot + Math.sqrt(run.heat) * (radius - foot), colour('ember'));
    }
  }
}

function drawThreads({ pen, colour }, radius, spots, at) {
  const turn = (at + 0.5) / placement.n;

  pen.strokeStyle = colour('quiet');
  pen.lineWidth = 1;
  pen.setLineDash([2, 3]);
  pen.beginPath();
  for (const node of placement.ring.holders[at]) {
    pen.moveTo(...pointAt(turn, INNER * radius));
    pen.quadraticCurveTo(...pointAt(turn, 0.3 * radius), ...spots[node]);
  }
  pen.stroke();
  pen.setLineDash([]);
  pen.strokeStyle = colour('text');
  pen.lineWidth = 2;
  pen.beginPath();
  pen.moveTo(...pointAt(turn, INNER * radius - 1));
  pen.lineTo(...pointAt(turn, OUTER * radius + 1));
  pen.stroke();
}

// One arrow for each pair of nodes between which slots move, those that have begun on top.
function drawMoves({ pen, colour }, spots, size) {
  const moves = [...placement.moves.values()].flat().sort((a, b) => a.begun - b.begun);
  const pairs = new Map();

  for (const move of moves) {
    pairs.delete(`${move.from} ${move.to}`);
    pairs.set(`${move.from} ${move.to}`, move);
  }
  for (const { from, to, begun } of [...pairs.values()].slice(-ARROWS)) {
    const [start, [x, y]] = [spots[from] ?? [0, 0], spots[to]];
    const bend = [(start[0] + x) / 5, (start[1] + y) / 5];
    const angle = Math.atan2(y - bend[1], x - bend[0]);
    const back = (by, turned = 0) => (
      [x - by * Math.cos(angle + turned), y - by * Math.sin(angle + turned)]);
    const barb = 4 / (size + 10);

    pen.strokeStyle = pen.fillStyle = colour(begun ? 'blue' : 'pale-blue');
    pen.lineWidth = begun && spots.length <= NAMED_NODES ? 2 : 1;
    pen.beginPath();
    pen.moveTo(...start);
    pen.quadraticCurveTo(...bend, ...back(size + 8));
    pen.stroke();
    pen.beginPath();
    [back(size + 2), back(size + 10, barb), back(size + 10, -barb)].map((p) => pen.lineTo(...p));
    pen.fill();
  }
}

function drawNodes({ pen, colour }, spots, size, isNamed) {
  pen.font = `600 11px ${colour('sans')}`;
  pen.textAlign = 'center';
  pen.lineWidth = 1.25;
  spots.forEach(([x, y], node) => {
    const mark = !placement.isUp[node] ? 'bad' : node === placement.chosen && 'violet';
    const name = visible(placement.ring.nodes[node]);

    pen.beginPath();
    pen.arc(x, y, mark ? Math.max(size, 4.5) : size, 0, TURN);
    pen.fillStyle = colour(mark || (isNamed ? 'card' : 'part'));
    pen.fill();
    if (!isNamed) return;
    pen.strokeStyle = colour(mark || 'quiet');
    pen.stroke();
    pen.fillStyle = colour(mark ? 'card' : 'text');
    // Names tend to differ at their ends.
    pen.fillText(name.length > 5 ? `…${name.slice(-3)}` : name, x, y + 4, 2 * size - 4);
  });
}

function hint(busier) {
  if (!busier) return 'Point at a partition to see its nodes.';
  return `The busiest partition is not on this ring: ${busier.partition} of ${busier.bucket} has `
    + `${rate(busier.requests_per_s)} requests/s.`;
}

function draw() {
  const canvas = surface(picture.firstElementChild);
  if (!placement) return null;
  const radius = Math.min(canvas.width, canvas.height) / 2;
  const { nodes } = placement.ring;
  const isNamed = nodes.length <= NAMED_NODES;
  const orbit = (isNamed ? NODES : DOTS) * radius;
  const size = Math.min(isNamed ? 16 : 6, (0.38 * TURN * orbit) / nodes.length);
  const sorted = [...nodes].sort(byName);
  const spots = nodes.map((name) => (
    pointAt(sorted.indexOf(name) / nodes.length, nodes.length > 1 ? orbit : 0)));
  const { busiest, busierElsewhere } = placement;
  const at = cursor.within(placement.n)?.[0] ?? (busierElsewhere ? undefined : busiest);
  const words = at === undefined ? hint(busierElsewhere) : placement.describe(at);

  canvas.pen.translate(canvas.width / 2, canvas.height / 2);
  drawPartitions(canvas, radius);
  if (at !== undefined) drawThreads(canvas, radius, spots, at);
  drawMoves(canvas, spots, size);
  drawNodes(canvas, spots, size, isNamed);
  fill(byId('ring-readout'), words);
  return byId('ring-readout').textContent;
}

export function showRing(state) {
  const { status } = state.told;
  const own = ownBuckets(status);
  const shared = status.buckets.filter((b) => !own.includes(b)).map((b) => b.bucket);

  placement = state.rings.has(0) ? new Placement(state.rings.get(0), state) : null;
  cursor.start = [placement?.busiest ?? 0, 0];
  fill(byId('ring-about'), `${counted(status.partitions, 'partition')} × ${status.replicas}`,
    shared.length > 0 && `, for ${some(shared, 2)}`);
  fill(byId('ring-legend'), placement && [legendOf([placement], state.view),
    placement.busy.size > 0
      && legendItem('ember', placement.busierElsewhere ? 'requests' : 'busiest')]);
  draw();
}
