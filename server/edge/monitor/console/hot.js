// hot: the busiest keys, partitions, buckets or users of the last two seconds.
import { byId, bytesOfUser, fill, h } from './dom.js';
import { choice, gauge, head, keyOf, shorten, swatch, table } from './parts.js';
import { FINDINGS } from './todo.js';
import { UNKNOWN, bytes, count, micros, percent, rate } from './words.js';

const ROWS = 8;
const LISTS = { keys: 'Keys', partitions: 'Partitions', buckets: 'Buckets', users: 'Users' };
const RANKINGS = { requests: 'Requests', reads: 'Reads', writes: 'Writes', bytes: 'Bytes' };

const finding = (entry) => entry.finding && h('span.tag.hot', FINDINGS[entry.finding]);
const bucketBelow = (entry) => h('small.below.phone', entry.bucket);
const LATENCY = ['Mean latency', 'middle.figure.widest', (entry) => micros(entry.latency_us)];

// For each list: the columns before the rates, and those after them.
const COLUMNS = {
  keys: [[
    ['Key', '', (k) => [keyOf(k), finding(k), bucketBelow(k)]],
    ['Bucket', 'named.wide', (k) => k.bucket ?? UNKNOWN],
  ], [
    ['Partition', 'middle.figure.widest', (k) => k.partition],
  ]],
  partitions: [[
    ['Partition', '', (p) => [`${p.partition} `, keyOf(p), finding(p), bucketBelow(p)]],
    ['Bucket', 'named.wide', (p) => p.bucket ?? h('span.quiet', 'shared ring')],
    ['Nodes', 'named.widest', (p) => p.nodes.join(' ')],
  ], [
    ['Size', 'middle.figure.widest', (p) => bytes(p.bytes)], LATENCY,
  ]],
  buckets: [[
    ['Bucket', '', (b) => b.bucket ?? UNKNOWN],
  ], [
    ['Records, all replicas', 'long.figure.widest', (b) => count(b.replica_records)],
    ['On disk', 'middle.figure.wide', (b) => bytes(b.disk_bytes)], LATENCY,
  ]],
  users: [[
    ['User', '', (u) => [
      u.user ? bytesOfUser(u.user) : h('span.quiet', 'not logged in, or hidden'), finding(u)]],
  ], []],
};

function rateColumns(entries, by) {
  const most = Math.max(...entries.map((entry) => entry.requests_per_s));
  const room = (ranking) => (by === ranking ? '' : 'wider');

  return [
    ['Share', 'long.figure', (e) => gauge(percent(e.share),
      [e.reads_per_s / most, 'blue'], [e.writes_per_s / most, 'teal'])],
    ['Requests/s', `middle.figure.${room('requests')}`, (e) => rate(e.requests_per_s)],
    [[swatch('blue'), 'Reads/s'], `middle.figure.${room('reads')}`, (e) => rate(e.reads_per_s)],
    [[swatch('teal'), 'Writes/s'], `middle.figure.${room('writes')}`,
      (e) => rate(e.writes_per_s)],
    ['Bytes/s', `middle.figure.${room('bytes')}`,
      (e) => bytes(e.read_bytes_per_s + e.write_bytes_per_s)],
  ];
}

function emptiness(activity, list) {
  if (!activity) return 'No data.';
  return activity.total.requests_per_s ? `None of the ${list} stands out.`
    : 'The cluster is idle: no data requests in the last two seconds.';
}

export function showHot({ activity, view }) {
  const entries = activity?.[view.list] ?? [];
  const [before, after] = COLUMNS[view.list];
  const [rows, more] = shorten(view, 'hot', entries, ROWS);

  fill(byId('hot'),
    head(`Hot ${view.list}`, 'now, cluster-wide', h('div.choices',
      choice(view, 'list', 'What to list', LISTS), choice(view, 'by', 'Rank by', RANKINGS))),
    rows.length ? table([...before, ...rateColumns(entries, view.by), ...after], rows,
      (e) => JSON.stringify([e.bucket, e.partition, e.shown, e.user]))
      : h('p.empty', emptiness(activity, view.list)),
    more);
}
