// job: how far the job is. One that has ended stays for some minutes, so that its end is seen.
import { byId, fill, h } from './dom.js';
import { gauge, head } from './parts.js';
import { bytes, clock, count, counted, duration } from './words.js';

const ENDED_MS = 5 * 60 * 1000;
const TONES = { running: 'busy', paused: 'warn', cancelling: 'warn', done: 'good' };

const fact = (figure, label) => h('li', h('b', figure), ` ${label}`);

function progress(job) {
  return [
    fact(count(job.slots_left), `of ${counted(job.slots, 'slot')} left`),
    fact(count(job.slots_under_way), 'moving now'),
    job.bytes > 0 && fact(bytes(job.bytes_done), `of ${bytes(job.bytes)}`),
    job.bytes_per_s > 0 && fact(`${bytes(job.bytes_per_s)}/s`, ''),
    job.seconds_left > 0 && fact(duration(job.seconds_left * 1000), 'remaining'),
  ];
}

function card(job) {
  const top = (facts) => head(`Job ${job.job}`, job.asked,
    h(`span.tag.${TONES[job.state] ?? 'plain'}`, job.state), h('ul.facts', facts));
  const done = job.fraction !== null && Math.floor(job.fraction * 100);

  if (job.ended_ms) {
    const took = duration(Math.max(0, job.ended_ms - job.begun_ms));
    return top(h('li', `ended at ${clock(job.ended_ms)}, after ${took}`));
  }
  return [
    top(progress(job)),
    h('div', { role: 'progressbar', 'aria-label': `Job ${job.job}`, 'aria-valuenow': done },
      gauge(done !== false && `${done} %`, [job.fraction, 'blue'])),
    job.why && h('p.toned.warn', job.why),
  ];
}

export function showJob({ told: { job, now_ms: nowMs } }) {
  fill(byId('job'), job && (!job.ended_ms || nowMs - job.ended_ms < ENDED_MS) && card(job));
}
