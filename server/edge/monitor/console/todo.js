// todo: what is wrong and what is skewed, each with what to do about it, in the node's words.
import { byId, fill, h } from './dom.js';
import { keyOf, shorten, withCommands } from './parts.js';

const ROWS = 4;

export const FINDINGS = {
  one_key: 'Hot key',
  many_keys: 'Can be split',
  movable: 'Can be moved',
  one_user: 'Busy user',
  one_node: 'Busy node',
  growing: 'Growing',
  far: 'Far from clients',
  full_scans: 'Full scans',
  other: 'Skew',
};

function row(key, tone, label, what, advice) {
  return h('li', { key }, h(`span.tag.${tone}`, label), h('p', what),
    advice && h('p.advice', h('small', 'To do '), withCommands(advice)));
}

function problemRow(p, tone) {
  return row(`${p.kind} ${p.node}`, p.note ? 'plain' : tone, p.note ? 'Note' : 'Problem', p.text,
    p.advice);
}

function findingRow(f) {
  const subject = f.shown && [keyOf(f), ' '];

  return row(`${f.kind} ${f.partition} ${f.shown}`, 'hot', FINDINGS[f.kind],
    [subject, f.text], f.advice);
}

// What self-healing does about the nodes, unless a problem says it. A spare needs no attention.
function healingRows({ nodes, problems }) {
  return nodes
    .filter((n) => n.healing?.advice && !problems.some((p) => p.text.includes(n.healing.text)))
    .map((n) => row(`healing of ${n.id}`, 'plain', 'Healing', n.healing.text, n.healing.advice));
}

export function showTodo({ told: { status }, activity, view }) {
  const tone = status.verdict === 'UNAVAILABLE' ? 'bad' : 'warn';
  const findings = activity?.findings ?? [];
  // The note about skew only points to the findings.
  const notes = status.problems.filter((p) => p.note && !(p.kind === 'skew' && findings.length));
  const [rows, more] = shorten(view, 'todo', [
    ...status.problems.filter((p) => !p.note).map((p) => problemRow(p, tone)),
    ...healingRows(status),
    ...findings.map(findingRow),
    ...notes.map(problemRow),
    ...status.pending.map((text, i) => row(`pending ${i}`, 'plain', 'Pending', text)),
  ], ROWS);

  fill(byId('todo'), rows.length > 0 && [h('h2.unseen', 'Problems'), h('ul', rows), more]);
}
