// Human-readable numbers, sizes and times.

export function count(value) {
  return value === null || value === undefined ? '–' : value.toLocaleString('en');
}

export function plural(value, one, many = one + 's') {
  return `${count(value)} ${value === 1 ? one : many}`;
}

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

export function size(bytes) {
  if (bytes === null || bytes === undefined) return '–';
  let unit = 0;
  while (bytes >= 1024 && unit < UNITS.length - 1) {
    bytes /= 1024;
    unit += 1;
  }
  return `${bytes >= 10 || unit === 0 ? Math.round(bytes) : bytes.toFixed(1)} ${UNITS[unit]}`;
}

/** @type {[number, string][]} */
const PERIODS = [[86_400_000, 'd'], [3_600_000, 'h'], [60_000, 'min'], [1000, 's'], [1, 'ms']];

/** Splits a duration into its units, starting with the largest that it has. @param {number} ms */
function periods(ms) {
  const all = PERIODS.map(([length, unit], index) => ({ amount: Math.floor(ms % (PERIODS[index - 1]?.[0] ?? Infinity) / length), unit }));
  return all.slice(all.findIndex(({ amount }) => amount > 0));
}

/** @param {{ amount: number, unit: string }[]} parts */
function spelled(parts) {
  return parts.filter(({ amount }) => amount > 0).map(({ amount, unit }) => `${amount} ${unit}`).join(' ') || '0 s';
}

// Formats a measurement with its two largest units.
export function duration(ms) {
  if (ms === null || ms === undefined) return '–';
  if (ms < 1000) return ms === 0 ? '0 s' : '< 1 s';
  return spelled(periods(Math.round(ms / 1000) * 1000).slice(0, 2));
}

/** Formats a setting, which must not be rounded. @param {number} ms */
export function exactDuration(ms) {
  return spelled(periods(ms));
}

const twoDigits = (value) => String(value).padStart(2, '0');

export function clock(ms) {
  const date = new Date(ms);
  return `${twoDigits(date.getHours())}:${twoDigits(date.getMinutes())}:${twoDigits(date.getSeconds())}`;
}

/** Formats the browser's offset from UTC at a time, as "+02:00". @param {number} ms */
function zone(ms) {
  const minutes = -new Date(ms).getTimezoneOffset();
  return `${minutes < 0 ? '-' : '+'}${twoDigits(Math.floor(Math.abs(minutes) / 60))}:${twoDigits(Math.abs(minutes) % 60)}`;
}

/** @param {number} ms */
function day(ms) {
  const date = new Date(ms);
  return `${date.getFullYear()}-${twoDigits(date.getMonth() + 1)}-${twoDigits(date.getDate())}`;
}

// Formats as local time with its offset, so that it means the same in a filter or a command. Kafka uses −1 for a missing timestamp.
export function time(ms) {
  if (ms === null || ms === undefined || ms < 0) return 'no time';
  return `${day(ms)} ${clock(ms)}.${String(ms % 1000).padStart(3, '0')}${zone(ms)}`;
}

/** Like `time`, without the milliseconds. @param {number} ms */
export function timeToSecond(ms) {
  return time(ms).replace(/\.\d+/, '');
}

// Formats 0,1,2,5 as "0–2, 5".
export function ranges(numbers) {
  const sorted = [...numbers].sort((a, b) => a - b);
  const runs = [];
  for (const number of sorted) {
    const last = runs.at(-1);
    if (last && number === last[1] + 1) last[1] = number;
    else runs.push([number, number]);
  }
  return runs.map(([from, to]) => (from === to ? `${from}` : to === from + 1 ? `${from}, ${to}` : `${from}–${to}`)).join(', ');
}
