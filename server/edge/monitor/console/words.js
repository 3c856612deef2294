// words: figures as text, in the units that the command uses. What is not known is a dash.

export const UNKNOWN = '–';

const known = (show) => (value, ...rest) => (value == null ? UNKNOWN : show(value, ...rest));
const GROUPED = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });

// Three digits at most, and one of them after the point where there is room.
function scaled(value, step, units) {
  let i = 0;
  for (; value >= 999.5 && i < units.length - 1; i++) value /= step;
  return value.toFixed(i > 0 && value < 99.95 ? 1 : 0) + units[i];
}

export const count = known((n) => GROUPED.format(n));
export const counted = (n, noun) => `${count(n)} ${noun}${n === 1 ? '' : 's'}`;
export const bytes = known((n) => scaled(n, 1024, [' B', ' KiB', ' MiB', ' GiB', ' TiB', ' PiB']));
export const micros = (us) => (us ? scaled(us, 1000, [' µs', ' ms', ' s']) : UNKNOWN);

export const rate = known((n) => {
  if (n > 0 && n < 9.95) return n.toFixed(n < 0.095 ? 2 : 1);
  return n < 9999.5 ? count(n) : scaled(n, 1000, ['', 'k', 'M', 'G']);
});

export const percent = known((share) => (
  `${(share * 100).toFixed(share > 0 && share < 0.0995 ? 1 : 0)} %`));

export function duration(ms) {
  const s = Math.round(ms / 1000);
  const two = (large, unit, small, lesser) => (
    `${Math.floor(large)} ${unit}${small >= 1 ? ` ${Math.floor(small)} ${lesser}` : ''}`);

  if (s < 60) return `${s} s`;
  if (s < 3600) return two(s / 60, 'min', s % 60, 's');
  if (s < 86400) return two(s / 3600, 'h', (s % 3600) / 60, 'min');
  return two(s / 86400, 'd', (s % 86400) / 3600, 'h');
}

// A figure on an axis, which needs no ".0".
export const mark = (figure) => figure.replace(/\.0(?!\d)/, '');

// The time of day where the browser is.
export const clock = (ms) => new Date(ms).toTimeString().slice(0, 8);

// For sort(): n2 comes before n10.
export const byName = new Intl.Collator('en', { numeric: true }).compare;

// "n1, n2, n3 and 4 more"
export function some(names, most = 3) {
  const rest = names.length - most;
  return names.slice(0, most).join(', ') + (rest > 0 ? ` and ${rest} more` : '');
}
