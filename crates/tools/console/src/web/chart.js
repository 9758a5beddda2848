// Curves of points [time, records, seconds], without any library.

import { el, svg } from '/assets/dom.js';
import { clock, count } from '/assets/format.js';

const WIDTH = 1000;
const GAP_MS = 3 * 60000;

// For a cell of a table.
export function spark(points, index = 1) {
  if (points.length < 2) return el('span', { class: 'quiet' }, '–');
  const highest = Math.max(1, ...points.map((point) => point[index] ?? 0));
  const said = `Last day: now ${count(points.at(-1)[index])}, peak ${count(highest)}`;
  return drawing('spark', line(points, index, highest, 100), 100, said);
}

// With what it shows, the highest value and the times at both ends.
export function curve(title, points, index, shown) {
  const peak = points.reduce((best, point) => (point[index] > (best?.[index] ?? 0) ? point : best), null);
  const highest = Math.max(1, peak?.[index] ?? 0);
  const now = points.at(-1)?.[index];
  const said = `${title}: now ${shown(now)}, peak ${shown(highest)}`;
  const empty = points.length < 2 && el('p', { class: 'quiet' }, 'Sampling starts now, once a minute.');
  return el('figure', { class: 'curve' },
    el('figcaption', null, el('span', null, title, ' ', el('strong', null, shown(now))),
      !empty && peak && el('span', { class: 'quiet' }, `peak ${shown(peak[index])}, ${moment(peak[0])}`)),
    empty || drawing('wide', line(points, index, highest, 200, isGap), 200, said),
    !empty && el('div', { class: 'ends' },
      el('span', null, moment(points[0][0])),
      el('span', null, moment(points.at(-1)[0]))));
}

// A point a minute. A day begins yesterday, at the same time.
function moment(ms) {
  const isToday = new Date(ms).toDateString() === new Date().toDateString();
  return `${isToday ? '' : 'yesterday '}${clock(ms).slice(0, 5)}`;
}

// Where nothing changes only both ends are kept: what is far apart and not the same has minutes in between that nobody knows.
function isGap(before, point, index, isUnknown) {
  return point[0] - before[0] > GAP_MS && (isUnknown || point[index] !== before[index]);
}

function line(points, index, highest, height, isApart = () => false) {
  const first = points[0][0];
  const length = Math.max(1, points.at(-1)[0] - first);
  let path = '';
  let before = null;
  let isUnknown = false;
  for (const point of points) {
    if (point[index] === null) {
      isUnknown = true;
      continue;
    }
    const isDrawn = before && !isApart(before, point, index, isUnknown);
    const x = ((point[0] - first) / length) * WIDTH;
    const y = height - 4 - (point[index] / highest) * (height - 8);
    path += `${isDrawn ? 'L' : 'M'}${x.toFixed(1)} ${y.toFixed(1)}`;
    before = point;
    isUnknown = false;
  }
  return path;
}

function drawing(kind, path, height, said) {
  return svg('svg', { class: `chart ${kind}`, viewBox: `0 0 ${WIDTH} ${height}`, preserveAspectRatio: 'none', role: 'img', 'aria-label': said },
    svg('title', null, said),
    svg('path', { d: path, 'vector-effect': 'non-scaling-stroke' }));
}
