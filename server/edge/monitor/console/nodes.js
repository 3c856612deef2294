// nodes: a row for each member and each node that waits to be added, those in trouble first. The
// name is a button that marks the node's partitions in the pictures.
import { byId, fill, h } from './dom.js';
import { gauge, head, legendItem, shorten, table } from './parts.js';
import { UNKNOWN, byName, bytes, count, duration, micros, rate } from './words.js';

const ROWS = 8;
const TONES = ['bad', 'warn', 'busy', 'good', 'plain']; // in the order of the rows
const FULL_PERCENT = 85;

// [tone, word]
function stateOf(node, filling, slow) {
  const since = duration(node.state_ms).split(' ', 2).join(' ');

  if (node.state === 'down' || node.state === 'stopped') return ['bad', `${node.state} ${since}`];
  if (node.state !== 'up') return ['warn', node.state];
  if (node.isCandidate) return ['plain', 'not added'];
  if (node.load?.hangs) return ['bad', 'hung'];
  if (node.load?.no_space) return ['bad', 'full'];
  if (node.load?.clock_off) return ['warn', 'clock off'];
  if (node.load?.behind) return ['warn', 'behind'];
  if (slow.has(node.node)) return ['warn', 'slow'];
  if (node.parked) return ['plain', node.parked];
  return node.slots_joining || filling.has(node.node) ? ['busy', 'filling'] : ['good', 'up'];
}

// The countdown or the guard in a few words. The list of problems has the whole sentence.
function healingOf({ healing, state }) {
  if (!healing) return null;
  const left = duration(healing.left_ms);

  switch (healing.state) {
    case 'countdown': return `heals in ${left}`;
    case 'held': return `held: ${healing.guard?.replaceAll('_', ' ') ?? 'unknown'}`;
    case 'maintenance': return `maintenance ${left}`;
    case 'returning': return healing.left_ms ? `back in ${left}` : 'returning';
    case 'rebuilding': return 'out, rebuilding';
    default: return state === 'up' ? null : healing.state; // if it is up, stateOf has that word
  }
}

function columns(view, most, hasZones) {
  const name = (n) => h('button.name',
    { name: 'node', value: n.node, 'aria-pressed': String(view.node === n.node) }, n.node);
  const requests = ({ now }) => gauge(rate(now?.requests_per_s),
    [now?.reads_per_s / most, 'blue'], [now?.writes_per_s / most, 'teal']);
  const disk = (percent) => (percent == null ? UNKNOWN
    : h(percent >= FULL_PERCENT ? 'span.toned.bad' : 'span', `${percent} %`));
  const tags = (n) => n.tags.length > 0
    && h('small.below', `${n.only ? 'only ' : ''}${n.tags.join(', ')}`);
  const state = (n) => [h(`span.dot.${n.tone}.${n.tone === 'good' ? '' : 'toned'}`, n.word),
    healingOf(n) && h('small.below', { title: n.healing.text }, healingOf(n))];

  return [
    ['Node', '', (n) => [name(n), n.voter && h('small.wide', ' voter'), tags(n)]],
    ['State', '', state],
    hasZones && ['Zone', 'named.widest', (n) => n.zone || UNKNOWN],
    ['Requests/s', 'long.figure', requests],
    ['p99', 'short.figure', (n) => micros(n.now?.p99_us)],
    ['Slots', 'tiny.figure.wide', (n) => count(n.slots)],
    ['Data', 'middle.figure.wide', (n) => bytes(n.load?.bytes)],
    ['Disk', 'tiny.figure.wide', (n) => disk(n.load?.disk_percent)],
  ].filter(Boolean);
}

export function showNodes({ told: { status }, activity, rings, view }) {
  const { moves = [], nodes } = rings.get(0) ?? {};
  const filling = new Set(moves.map(([, , to]) => nodes[to]));
  const slow = new Set(status.problems.filter((p) => p.kind === 'slow').map((p) => p.node));
  const heard = new Map(activity?.nodes.filter((n) => n.heard).map((n) => [n.node, n]));
  const all = [...status.nodes, ...status.candidates.map((n) => ({ ...n, isCandidate: true }))]
    .map((node) => {
      const [tone, word] = stateOf(node, filling, slow);
      const load = node.state === 'up' ? node.load : null;
      return { ...node, tone, word, load, now: heard.get(node.node) };
    });
  const load = (n) => n.now?.requests_per_s ?? 0;
  const isLong = all.length > ROWS;

  all.sort((a, b) => TONES.indexOf(a.tone) - TONES.indexOf(b.tone)
    || (isLong ? load(b) - load(a) : byName(a.node, b.node)));
  const [rows, more] = shorten(view, 'nodes', all, ROWS);
  fill(byId('nodes'),
    head('Nodes', isLong ? 'unhealthy first, then the busiest'
      : 'and their client traffic',
    h('ul.legend.wide', legendItem('blue', 'reads'), legendItem('teal', 'writes'))),
    table(columns(view, Math.max(...all.map(load)), all.some((n) => n.zone)), rows, (n) => n.id),
    more);
}
