// session: the top line (which cluster, how fresh, who looks) and the form to log in.
import { byId, fill, h } from './dom.js';
import { withCommands } from './parts.js';
import { clock } from './words.js';

function freshness({ lost, paused, heardMs, told }) {
  if (!told) return null;
  if (lost !== null) return h('span.dot.bad', 'Not live');
  return h(`span.dot.${paused ? 'warn' : 'good'}`, paused ? 'Paused at ' : 'Live ', clock(heardMs));
}

function showForm({ mustLogIn, wantsLogIn, refusal }) {
  const form = byId('login');
  const wasHidden = form.hidden;

  form.hidden = !mustLogIn && !wantsLogIn;
  fill(byId('refusal'), refusal && withCommands(refusal));
  if (wasHidden && !form.hidden) form.elements[form.elements.user.value ? 1 : 0].focus();
}

export function showSession(state, hasPassword) {
  const { told, paused } = state;
  const fact = (label, value) => value && h('span', `${label} `, h('b', value));
  const button = (name, label) => h('button', { key: name, name }, label);

  fill(byId('identity'),
    fact('cluster', told?.status?.cluster.slice(0, 6)), fact('epoch', told?.status?.epoch),
    fact('seen by', told?.node), fact('user', told?.viewer.user));
  fill(byId('session'), freshness(state), told && [
    button('pause', paused ? 'Resume' : 'Pause'),
    hasPassword ? button('logout', 'Log out')
      : told.viewer.login === 'offered' && button('login', 'Log in'),
  ]);
  showForm(state);
}
