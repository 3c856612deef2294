// feed: asks the node, and keeps its answers in the state.
//
// One request is under way at a time, on one connection, and the next round begins a pause after
// the last has ended. A hidden tab and a paused page ask nothing. The password stays in a variable.
// It travels in the header Quoit-Login, because a proxy in front may need Authorization for itself.
import { ownBuckets } from './placement.js';
import { shownBuckets } from './strips.js';

const PAUSE_MS = 2000;
const PATIENCE_MS = 8000; // a node that has not answered by then counts as lost
const LISTS = 'findings,keys,partitions,buckets,users,slow';
const ENTRIES = 64; // of each list: enough partitions to give the pictures their heat
const RINGS_A_ROUND = 3; // a job changes the epoch all the time, and a ring can be large
const HISTORY_MS = { minutes: 4000, hour: 15000 }; // a history changes only when a step ends
const YOUNG_STEPS = 20; // with less of an hour than this, the page opens with five minutes
const LOGIN_REFUSED = [401, 403, 429];

class Refusal extends Error {
  constructor(status, sentence) {
    super(sentence.trim());
    this.status = status;
  }
}

export class Feed {
  #state;
  #changed;
  #login = null;
  #timer;
  #isAsking = false;
  #again = false;

  constructor(state, changed) {
    this.#state = state;
    this.#changed = changed;
    document.addEventListener('visibilitychange', () => this.#next(0));
  }

  get hasPassword() {
    return this.#login !== null;
  }

  logIn(user, password) {
    this.#login = [user, password].map(encodeURIComponent).join(':');
    Object.assign(this.#state, { refusal: null, mustLogIn: false, wantsLogIn: false });
    this.refresh();
  }

  // One round, now or after the one that is under way; also while the page is paused.
  async refresh() {
    clearTimeout(this.#timer);
    this.#again = this.#isAsking;
    if (this.#isAsking) return;
    this.#isAsking = true;
    await this.#round().catch((error) => this.#failed(error));
    this.#isAsking = false;
    if (this.#again) this.refresh();
    else this.#next(PAUSE_MS);
    this.#changed();
  }

  #next(ms) {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      if (!document.hidden && !this.#state.paused && !this.#state.mustLogIn) this.refresh();
    }, ms);
  }

  #failed(error) {
    const state = this.#state;

    if (!LOGIN_REFUSED.includes(error.status)) {
      state.lost = error instanceof Refusal ? error.message : '';
      return;
    }
    // Without the password it may still show figures: the next answer tells.
    Object.assign(state, { mustLogIn: !this.hasPassword, wantsLogIn: true });
    if (this.hasPassword || error.status !== 401) state.refusal ??= error.message;
    this.#again = this.hasPassword;
    this.#login = null;
    Object.assign(state, { told: null, activity: null, lost: null });
  }

  async #ask(path, query = {}) {
    // "none" spares the node from checking a proxy's password again with each request.
    const login = this.#login ?? (this.#state.told?.viewer.login === 'offered' && 'none');
    const response = await fetch(`api/${path}?${new URLSearchParams(query)}`, {
      headers: login ? { 'Quoit-Login': login } : {},
      signal: AbortSignal.timeout(PATIENCE_MS),
    });

    if (!response.ok) throw new Refusal(response.status, await response.text());
    return response.json();
  }

  async #round() {
    const state = this.#state;
    const told = await this.#ask('status');

    // Bounds that were hidden from one user, or shown, are not those of the next.
    if (told.viewer.user !== state.told?.viewer.user || !told.status) {
      Object.assign(state, { activity: null, history: null, rings: new Map() });
    }
    Object.assign(state, { told, lost: null, heardMs: Date.now() });
    if (!told.status) return;
    try {
      state.activity = await this.#ask('activity',
        { parts: LISTS, by: state.view.by, limit: ENTRIES });
      await this.#history();
      await this.#rings();
      state.lacking = null;
    } catch (error) {
      if (LOGIN_REFUSED.includes(error.status)) throw error;
      state.lacking = error instanceof Refusal ? error.message : 'the rest did not load.';
    }
  }

  async #history() {
    const state = this.#state;
    const { view, told, history: old } = state;
    const own = ownBuckets(told.status);

    view.bucket ??= busiest(state.activity.buckets, own);
    if (!own.some((b) => String(b.id) === view.bucket)) view.bucket = '0';
    const query = { parts: 'history', bucket: view.bucket, hour: view.span === 'minutes' ? 0 : 1 };
    const asked = JSON.stringify(query);

    if (old?.asked === asked && performance.now() - old.askedMs < HISTORY_MS[view.span]) return;
    const { history } = await this.#ask('activity', query);
    if (!view.span) {
      view.span = history?.steps.filter((s) => s.known).length > YOUNG_STEPS ? 'hour' : 'minutes';
      if (view.span === 'minutes') return this.#history();
    }
    state.history = history && { ...history, asked, askedMs: performance.now() };
  }

  // Those that are shown and are of another epoch, the oldest first.
  async #rings() {
    const { rings, told, view } = this.#state;
    const epochOf = (id) => rings.get(id)?.epoch ?? 0;
    const ids = [0, ...shownBuckets(told.status, view)[0].map((b) => b.id)]
      .filter((id) => epochOf(id) !== told.status.epoch).sort((a, b) => epochOf(a) - epochOf(b));

    for (const id of ids.slice(0, RINGS_A_ROUND)) {
      rings.set(id, await this.#ask('ring', { bucket: id }));
    }
  }
}

// The id of the bucket with partitions of its own that has most requests, or 0 if the shared ring
// has more.
function busiest(buckets, own) {
  const rates = new Map([[0, 0]]);

  for (const bucket of buckets) {
    const id = own.some((b) => b.id === bucket.id) ? bucket.id : 0;
    rates.set(id, (rates.get(id) ?? 0) + bucket.requests_per_s);
  }
  return String([...rates].sort((a, b) => b[1] - a[1])[0][0]);
}
