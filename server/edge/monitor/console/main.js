// main: the state of the page, what the reader does to it, and the order in which it is shown.
import { showCharts } from './charts.js';
import { byId } from './dom.js';
import { Feed } from './feed.js';
import { showHeat } from './heat.js';
import { showHot } from './hot.js';
import { showJob } from './job.js';
import { showLimits } from './limits.js';
import { showNodes } from './nodes.js';
import { DARK } from './paint.js';
import { showRegions } from './regions.js';
import { showRing } from './ring.js';
import { showSession } from './session.js';
import { showSlow } from './slow.js';
import { showStrips } from './strips.js';
import { showTodo } from './todo.js';
import { showVerdict } from './verdict.js';

const CARDS = [
  showTodo, showJob, showNodes, showRegions, showStrips, showRing, showHeat, showCharts, showHot,
  showLimits, showSlow];

const state = {
  told: null, // the last answer of api/status
  activity: null, // of api/activity, with the lists
  history: null, // of api/activity, for view.bucket and view.span
  rings: new Map(), // of api/ring, by the bucket's id; 0 is the shared ring
  heardMs: 0, // when the node last answered
  lost: null, // it answers no more: the reason, or '' if there is none
  lacking: null, // why it tells its status and not the rest
  mustLogIn: false,
  wantsLogIn: false,
  refusal: null, // why the last login failed
  paused: false,
  // What the reader has chosen, by the names of the controls. null: the feed chooses.
  view: {
    bucket: null, span: null, kind: 'requests', list: 'keys', by: 'requests', node: null,
    open: new Set(),
  },
};
const feed = new Feed(state, show);

function show() {
  const hasCluster = Boolean(state.told?.status);

  document.body.classList.toggle('stale', state.lost !== null);
  byId('cluster').hidden = !hasCluster;
  showSession(state, feed.hasPassword);
  showVerdict(state);
  if (hasCluster) CARDS.forEach((card) => card(state));
}

function choose({ name, value }) {
  const { view } = state;

  if (name === 'pause') state.paused = !state.paused;
  else if (name === 'login') state.wantsLogIn = !state.wantsLogIn;
  else if (name === 'logout') location.reload(); // forgets the password, and all that it showed
  else if (name === 'node') view.node = view.node === value ? null : value;
  else if (name !== 'open') view[name] = value;
  else if (!view.open.delete(value)) view.open.add(value);
  if (['bucket', 'span', 'by'].includes(name) || (name === 'pause' && !state.paused)) {
    feed.refresh();
  }
  show();
}

document.addEventListener('click', ({ target }) => {
  const button = target.closest('button[name]');
  if (button) choose(button);
});
document.addEventListener('change', ({ target }) => target.matches('select') && choose(target));
byId('login').addEventListener('submit', (event) => {
  const { user, password } = event.target.elements;

  event.preventDefault();
  feed.logIn(user.value, password.value);
  password.value = '';
});
DARK.addEventListener('change', show);
addEventListener('resize', show);

show();
feed.refresh();
