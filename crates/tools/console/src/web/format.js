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

// Formats with the largest unit, and adds the next one if it is significant.
export function duration(ms) {
  if (ms === null || ms === undefined) return '–';
  if (ms < 1000) return ms === 0 ? '0 s' : '< 1 s';
  const seconds = Math.round(ms / 1000);
  /** @type {[number, string][]} */
  const parts = [[86400, 'd'], [3600, 'h'], [60, 'min'], [1, 's']];
  const first = parts.findIndex(([length]) => seconds >= length);
  const [length, unit] = parts[first];
  const whole = Math.floor(seconds / length);
  const next = parts[first + 1];
  const rest = next ? Math.floor((seconds % length) / next[0]) : 0;
  return rest && whole < 10 ? `${whole} ${unit} ${rest} ${next[1]}` : `${whole} ${unit}`;
}

const twoDigits = (value) => String(value).padStart(2, '0');

export function clock(ms) {
  const date = new Date(ms);
  return `${twoDigits(date.getHours())}:${twoDigits(date.getMinutes())}:${twoDigits(date.getSeconds())}`;
}

// Formats as sortable local time. Kafka uses −1 for a missing timestamp.
export function time(ms) {
  if (ms === null || ms === undefined || ms < 0) return 'no time';
  const date = new Date(ms);
  return `${date.getFullYear()}-${twoDigits(date.getMonth() + 1)}-${twoDigits(date.getDate())} ${clock(ms)}.${String(date.getMilliseconds()).padStart(3, '0')}`;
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
