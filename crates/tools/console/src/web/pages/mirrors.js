// Mirrors of other clusters.

import { el, text } from '/assets/dom.js';
import { duration } from '/assets/format.js';
import { empty, mark, table } from '/assets/parts.js';

const PROBLEMS_MAX = 20;

export const mirrors = {
  title: () => 'Mirrors',
  api: () => '/mirrors',
  every: 5,
  draw(data, { keep }) {
    if (!data.mirrors.length) return empty('This cluster mirrors no other cluster.');
    return data.mirrors.flatMap((mirror) => [
      el('h2', null, text(mirror.name)),
      el('p', null, 'Source ', text(mirror.source), `, ${standing(mirror)}.`),
      ...problems(mirror).map((problem) => el('p', null, mark('warning', 'problem'), ' ', text(problem))),
      table(keep, `mirror-${mirror.name}`, COLUMNS, mirror.topics, { search: (row) => row.name, hint: 'Search topics' }),
    ]);
  },
};

const COLUMNS = [
  { label: 'Topic', by: (row) => row.name, cell: (row) => text(row.name) },
  { label: 'State', by: (row) => row.state, cell: state },
  { label: 'Partitions', number: true, by: (row) => row.partitions, cell: (row) => String(row.partitions) },
  { label: 'Lag', number: true, by: (row) => row.lag, cell: (row) => (row.is_writable ? '' : String(row.lag ?? 'unknown')) },
];

function problems(mirror) {
  return [...mirror.problems, ...mirror.topics.flatMap((topic) => topic.errors)].slice(0, PROBLEMS_MAX);
}

function standing(mirror) {
  if (mirror.state === 'ended') return 'ended';
  return mirror.recovery_point_age_ms === null ? 'no recovery point' : `recovery point ${duration(mirror.recovery_point_age_ms)} ago`;
}

function state(row) {
  if (row.state === 'failed' || row.errors.length) return mark('warning', row.state);
  return mark(row.is_in_recovery_point ? 'good' : 'idle', row.state);
}
