// slow: the last slow requests, each with a bar of where its time went.
import { byId, bytesOfUser, fill, h } from './dom.js';
import { bar, head, keyOf, legendItem, shorten, table } from './parts.js';
import { UNKNOWN, clock, micros } from './words.js';

const ROWS = 6;
// The colours of the waits. What is left of a bar is the node's own work.
const WAITS = { queue: 'amber', disk: 'teal', replica: 'blue', leader: 'violet' };

function request(s) {
  return [
    h('b', s.op), ' ', keyOf(s), s.sort_shown && [' / ', bytesOfUser(s.sort_shown)],
    s.error && h('span.tag.bad', s.error),
    h('small.below.phone', [clock(s.at_ms), s.node, s.bucket].filter(Boolean).join(', ')),
    s.trace_id && h('small.below', 'trace ', bytesOfUser(s.trace_id)),
  ];
}

function waits(s) {
  const waited = Object.keys(WAITS).map((wait) => s[`${wait}_us`] / s.took_us);
  const who = ['replica', 'leader'].includes(s.cause) && s.waited_for;

  return h('div.waits',
    bar(...Object.values(WAITS).map((colour, i) => [waited[i], colour]), [1, 'part']),
    h('small', s.cause === 'other' ? 'mostly other work'
      : [s.cause, who && ` ${who}`, h('span.widest', `, ${micros(s[`${s.cause}_us`])}`)]));
}

const COLUMNS = [
  ['Time', 'short.wide', (s) => h('time', clock(s.at_ms))],
  ['Request', '', request],
  ['Bucket', 'named.wide', (s) => s.bucket ?? UNKNOWN],
  ['Client', 'named.widest', (s) => [s.user && bytesOfUser(s.user),
    s.user ? h('small.below', s.client) : s.client ?? UNKNOWN]],
  ['Node', 'named.wide', (s) => s.node],
  ['Latency', 'middle.figure', (s) => micros(s.took_us)],
  [h('span.waits', 'Waited for'), 'longest', waits],
];

export function showSlow({ activity, view }) {
  const [rows, more] = shorten(view, 'slow', activity?.slow ?? [], ROWS);
  const limits = activity?.nodes.map((n) => n.slow_ms).filter(Boolean) ?? [];
  const none = limits.length ? 'No slow requests.'
    : 'The slow request log is off on all nodes: enable it with quoitd --slow-request.';
  const legend = Object.entries({ ...WAITS, other: 'part' })
    .map(([wait, colour]) => legendItem(colour, wait));

  fill(byId('slow'),
    head('Slow requests', limits.length > 0 && `${Math.min(...limits)} ms or more, newest first`,
      rows.length > 0 && h('ul.legend', legend)),
    rows.length ? table(COLUMNS, rows, (s) => `${s.node} ${s.at_ms} ${s.took_us}`)
      : h('p.empty', activity ? none : 'No data.'),
    more);
}
