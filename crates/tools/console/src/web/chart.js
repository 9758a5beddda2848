// The lag curves of groups, from [time, records, seconds] points.

import { el, svg } from '/assets/dom.js';
import { count, duration } from '/assets/format.js';
import { Plot, roundUp } from '/assets/plot.js';

/** @typedef {[number, number, number | null]} LagPoint */

const GAP_MS = 3 * 60000;
/** Tops of the time axis whose halves are round, in seconds. */
const ROUND_SECONDS = [2, 10, 30, 60, 120, 600, 1200, 1800, 3600, 7200, 14400, 21600, 43200, 86400];

/** Returns a sparkline for a table cell, with its scale. @param {LagPoint[]} points */
export function spark(points) {
  if (points.length < 2) return el('span', { class: 'quiet' }, '–');
  const peak = Math.max(...points.map((point) => point[1]));
  const description = `Last day: now ${count(points.at(-1)[1])}, peak ${count(peak)}`;
  const [first, last] = [points[0][0], points.at(-1)[0]];
  const corners = points.map(([time, records]) => `${((time - first) / (last - first) * 100).toFixed(1)} ${(96 - records / (peak || 1) * 92).toFixed(1)}`);
  const line = svg('svg', { class: 'chart spark', viewBox: '0 0 100 100', preserveAspectRatio: 'none', role: 'img', 'aria-label': description },
    svg('title', null, description), svg('path', { d: `M${corners.join('L')}` }));
  return el('span', { class: 'scaled' }, line, el('small', null, `0 to ${count(peak)}`, el('br'), `over ${duration(last - first)}`));
}

/**
 * Returns the charts of a group's lag in records and in time.
 * @param {{ lagPlots?: Plot[] }} keep
 * @param {LagPoint[]} points
 */
export function lagCurves(keep, points) {
  keep.lagPlots ??= [
    new Plot('Records behind', count, { ceiling: (peak) => Math.max(2, roundUp(peak)) }),
    new Plot('Oldest unread record', (seconds) => duration(seconds === null ? null : seconds * 1000),
      { ceiling: (peak) => ROUND_SECONDS.find((round) => round >= peak) ?? 86400 * Math.max(2, roundUp(peak / 86400)) }),
  ];
  const times = points.map((point) => point[0]);
  // A constant run is stored as its two ends, so distant points are a gap only if they differ or a sample between them is unknown.
  const joins = (values, from, to) => times[to] - times[from] <= GAP_MS || to === from + 1 && values[from] === values[to];
  return el('div', { class: 'curves' },
    keep.lagPlots.map((plot, index) => plot.update({ times, joins, lines: [{ name: '', values: points.map((point) => point[index + 1]) }] })));
}
