// Line charts of [time, records, seconds] points, without a library.

import { el, svg } from '/assets/dom.js';
import { clock, count } from '/assets/format.js';

const WIDTH = 1000;
const GAP_MS = 3 * 60000;

// Returns a sparkline for a table cell.
export function spark(points, index = 1) {
  if (points.length < 2) return el('span', { class: 'quiet' }, '–');
  const highest = Math.max(1, ...points.map((point) => point[index] ?? 0));
  const description = `Last day: now ${count(points.at(-1)[index])}, peak ${count(highest)}`;
  return chartSvg('spark', line(points, index, highest, 100), 100, description);
}

// Returns a chart with its title, peak value, and start and end times.
export function curve(title, points, index, format) {
  const peak = points.reduce((best, point) => (point[index] > (best?.[index] ?? 0) ? point : best), null);
  const highest = Math.max(1, peak?.[index] ?? 0);
  const now = points.at(-1)?.[index];
  const description = `${title}: now ${format(now)}, peak ${format(highest)}`;
  const empty = points.length < 2 && el('p', { class: 'quiet' }, 'Sampling starts now, once a minute.');
  return el('figure', { class: 'curve' },
    el('figcaption', null, el('span', null, title, ' ', el('strong', null, format(now))),
      !empty && peak && el('span', { class: 'quiet' }, `peak ${format(peak[index])}, ${timeLabel(peak[0])}`)),
    empty || chartSvg('wide', line(points, index, highest, 200, isGap), 200, description),
    !empty && el('div', { class: 'ends' },
      el('span', null, timeLabel(points[0][0])),
      el('span', null, timeLabel(points.at(-1)[0]))));
}

// Formats a time to the minute. The history covers 24 hours, so any other day is yesterday.
function timeLabel(ms) {
  const isToday = new Date(ms).toDateString() === new Date().toDateString();
  return `${isToday ? '' : 'yesterday '}${clock(ms).slice(0, 5)}`;
}

// A constant run is stored as its two ends, so distant points are a gap only if they differ or a sample between them is unknown.
function isGap(previous, point, index, isUnknown) {
  return point[0] - previous[0] > GAP_MS && (isUnknown || point[index] !== previous[index]);
}

function line(points, index, highest, height, hasGap = /** @type {typeof isGap} */ (() => false)) {
  const first = points[0][0];
  const length = Math.max(1, points.at(-1)[0] - first);
  let path = '';
  let previous = null;
  let isUnknown = false;
  for (const point of points) {
    if (point[index] === null) {
      isUnknown = true;
      continue;
    }
    const isConnected = previous && !hasGap(previous, point, index, isUnknown);
    const x = ((point[0] - first) / length) * WIDTH;
    const y = height - 4 - (point[index] / highest) * (height - 8);
    path += `${isConnected ? 'L' : 'M'}${x.toFixed(1)} ${y.toFixed(1)}`;
    previous = point;
    isUnknown = false;
  }
  return path;
}

function chartSvg(kind, path, height, description) {
  return svg('svg', { class: `chart ${kind}`, viewBox: `0 0 ${WIDTH} ${height}`, preserveAspectRatio: 'none', role: 'img', 'aria-label': description },
    svg('title', null, description),
    svg('path', { d: path, 'vector-effect': 'non-scaling-stroke' }));
}
