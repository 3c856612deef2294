// limits: each limit for a tenant with its use, those nearest to it first. Hidden without limits.
import { byId, bytesOfUser, fill, h } from './dom.js';
import { gauge, head, shorten, table } from './parts.js';
import { UNKNOWN, bytes, count, rate } from './words.js';

const ROWS = 6;
const NEAR = 0.9; // from this share of a limit on, its bar warns

function tenant(l) {
  const name = (text) => (l.hidden ? h('span.quiet', 'hidden') : bytesOfUser(text));

  return [
    l.kind === 'user' ? ['user ', name(l.user)] : l.bucket,
    l.kind === 'first_part' && [' / ', name(l.first_part)],
    l.full && h('span.tag.bad', 'full'),
    l.why && h('small.below', l.why),
  ];
}

function use(show, used, limit) {
  if (!limit) return show(used);
  return [gauge(show(used), [used / limit, used >= NEAR * limit ? 'amber' : 'blue']),
    h('small.below', `of ${show(limit)}`)];
}

const COLUMNS = [
  ['Tenant', '', tenant],
  ['Stored', 'long.figure', (l) => use(bytes, l.bytes, l.quota_bytes)],
  ['Requests/s', 'long.figure', (l) => use(rate, l.requests_per_s, l.rate)],
  ['Bytes/s', 'long.figure.wide', (l) => use(bytes, l.bytes_per_s, l.byte_rate)],
  ['Refused', 'middle.figure.wide', (l) => (l.refused ? count(l.refused) : UNKNOWN)],
];

export function showLimits({ told: { limits }, view }) {
  const [rows, more] = shorten(view, 'limits', limits.list, ROWS);
  const isCut = limits.count > limits.list.length;

  byId('limits').hidden = limits.count === 0;
  fill(byId('limits'),
    head('Limits', isCut ? `the ${limits.list.length} of ${count(limits.count)} most heavily used`
      : 'and cluster-wide usage'),
    table(COLUMNS, rows, (l) => l.id), more);
}
