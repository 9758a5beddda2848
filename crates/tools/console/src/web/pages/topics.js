// The list of topics with their consumer groups, and the details of one topic.

import { editableConfigs } from '/assets/changes/settings.js';
import { address, el, link, text } from '/assets/dom.js';
import { count, duration, plural, size } from '/assets/format.js';
import { empty, field, groupLink, mark, noneVisible, table, topicLink, topicTabs } from '/assets/parts.js';
import { Submission } from '/assets/submission.js';

export const topics = {
  title: () => 'Topics',
  api: () => '/topics',
  every: 10,
  draw(data, route) {
    const { keep } = route;
    const internal = data.topics.filter((topic) => topic.is_internal);
    const shown = keep.internal ? data.topics : data.topics.filter((topic) => !topic.is_internal);
    const box = el('input', { type: 'checkbox', checked: keep.internal, onchange: (event) => { keep.internal = event.target.checked; route.reload(); } });
    return [
      el('div', { class: 'topic-list' }, table(keep, 'topics', COLUMNS, shown, { search: (topic) => topic.name, hint: 'Search topics', none: noneVisible(data, 'topics', 'There are no topics yet.') })),
      shown.length > 0 && el('p', { class: 'note' }, 'Size counts one replica of each partition. Disk counts all replicas.'),
      internal.length > 0 && el('label', { class: 'check' }, box, ` Show ${plural(internal.length, 'internal topic')}`),
      el('p', null, link('/deleted-topics', 'Recently deleted topics')),
      (keep.create ??= create(route, shown.length === 0 && !data.is_subject_to_acls)),
    ];
  },
};

const COLUMNS = [
  { label: 'Topic', by: (topic) => topic.name, cell: (topic) => [topicLink(topic.name), ' ', state(topic)] },
  { label: 'Read by', by: (topic) => Math.max(-1, ...topic.readers.map((reader) => reader.lag)), cell: readers },
  { label: 'Cleanup', by: (topic) => topic.cleanup_policy ?? '', cell: (topic) => text(topic.cleanup_policy?.replace(/, */g, ', ') ?? '–') },
  { label: 'Partitions', number: true, by: (topic) => topic.partitions, cell: (topic) => count(topic.partitions) },
  { label: 'Replicas', number: true, by: (topic) => topic.replicas, cell: (topic) => count(topic.replicas) },
  { label: 'Records', number: true, by: (topic) => topic.records, cell: (topic) => count(topic.records) },
  { label: 'Size', number: true, by: (topic) => topic.leader_bytes, cell: (topic) => size(topic.leader_bytes) },
  { label: 'Disk', number: true, by: (topic) => topic.bytes, cell: (topic) => size(topic.bytes) },
];

function state(topic) {
  if (topic.offline) return mark('bad', `${topic.offline} offline`);
  if (topic.under_replicated) return mark('warning', `${topic.under_replicated} under-replicated`);
  return null;
}

function readers(topic) {
  if (!topic.readers.length) return el('span', { class: 'quiet' }, 'nobody');
  const shown = topic.readers.slice(0, 3);
  const more = topic.readers.length - shown.length;
  return el('ul', { class: 'plain' },
    shown.map((reader) => el('li', null, groupLink(reader.group), ' ', behind(reader))),
    more > 0 && el('li', { class: 'quiet' }, `and ${more} more`));
}

// The states of a partition that may need attention, the worst first.
export const PROBLEMS = ['lost', 'stuck', 'blocked', 'rebalancing', 'expiring', 'stopped', 'behind', 'waiting', 'unassigned'];

/**
 * Shows what a lag alone would hide, or returns null.
 * @param {{ progress?: string | null, lost?: number | null, needs_attention?: boolean | null }} row
 */
export function problem({ progress, lost, needs_attention }) {
  const isNamed = progress !== 'lost' && (PROBLEMS.includes(progress ?? '') || needs_attention && progress === 'uncommitted');
  const words = [isNamed && progress, lost && `lost ${plural(lost, 'record')}`].filter(Boolean);
  return words.length ? mark(needs_attention === false ? 'idle' : 'warning', words.join(', ')) : null;
}

export function behind(row) {
  if (row.progress === 'unsubscribed') return el('span', { class: 'quiet' }, 'unsubscribed');
  const shown = problem(row);
  if (!shown) return amount(row);
  return el('span', null, shown, row.lag !== 0 && [' · ', amount(row)]);
}

/** @param {{ lag: number | null, behind_ms: number | null }} row */
function amount({ lag, behind_ms }) {
  if (lag === null) return el('span', { class: 'quiet' }, 'unknown');
  if (lag === 0) return el('span', { class: 'quiet' }, 'up to date');
  return el('span', null, `${count(lag)} behind`, behind_ms !== null && el('span', { class: 'quiet' }, `, ${duration(behind_ms)}`));
}

function create(route, isFirst) {
  const name = el('input', { required: true, maxlength: 249, pattern: '[a-zA-Z0-9._\\-]+', title: 'letters, digits, dots, underscores and dashes' });
  const partitions = el('input', { type: 'number', min: 1, max: 10000, placeholder: 'default' });
  const retention = el('input', { id: 'retention', placeholder: 'default', autocomplete: 'off', autocapitalize: 'off' });
  const submit = (event) => {
    event.preventDefault();
    const topic = { name: name.value, partitions: partitions.value === '' ? null : Number(partitions.value), retention: retention.value.trim() || null };
    submission.apply('/topics', topic, (created) => route.go(address('topics', created.name, 'produce')), { uncertain: 'The topic may have been created. The list shows it if so.' });
  };
  const form = el('form', { class: 'row', onsubmit: submit }, field('Name', name), field('Partitions', partitions), field('Retention: 7d, or -1 for no limit', retention), el('button', { class: 'main' }, 'Create'));
  const submission = new Submission(form);
  return el('details', { class: 'panel writes', open: isFirst }, el('summary', null, 'Create a topic'), form, submission.feedback);
}

export const named = (tab) => ({
  title: (route) => route.parts[1],
  tabs: (route) => topicTabs(route.parts[1], tab),
});

export const topic = {
  ...named([]),
  api: (route) => address('topics', route.parts[1]),
  every: 10,
  draw: (data, { keep }) => [
    el('p', { class: 'quiet' }, data.records !== null && `${plural(data.records, 'record')} · `, data.leader_bytes !== null && `${size(data.leader_bytes)} · `, data.bytes !== null && `${size(data.bytes)} in all replicas · `, data.tenant && ['Tenant ', el('a', { href: '/teams' }, text(data.tenant)), ' · '], `Id ${data.id}`),
    ...data.tables.flatMap(iceberg),
    table(keep, 'partitions', PARTITIONS, data.partition_list.map((row) => ({ ...row, silent: row.isr.filter((id) => data.unresponsive.includes(id)) }))),
  ],
};

/** Describes one of a topic's Iceberg tables. @param {any} report */
function iceberg(report) {
  const kind = report.error ? 'warning' : report.state === 'running' ? 'good' : 'idle';
  const lag = report.lag_ms === null ? 'unknown' : duration(report.lag_ms);
  const figures = ` ${plural(report.rows, 'row')} in ${plural(report.files, 'file')} · Lag ${lag} · ${plural(report.invalid_records, 'invalid record')}`;
  return [
    el('p', null, 'Iceberg table ', text(`${report.namespace}.${report.name}`), ' ', mark(kind, report.state), figures),
    ...[report.error, ...report.notes].filter(Boolean).map((problem) => el('p', { class: 'quiet' }, text(problem))),
  ];
}

/** Counts a partition's records by their offsets. @param {{ start: number | null, end: number | null }} row */
function records({ start, end }) {
  return start === null || end === null ? null : Math.max(0, end - start);
}

/** Only the active controller removes a broker from the in-sync replicas. @param {{ isr: number[], replicas: number[], silent: number[] }} row */
function inSync({ isr, replicas, silent }) {
  if (silent.length) return mark('warning', `no response from ${silent.join(', ')}`);
  return isr.length < replicas.length ? mark('warning', `${isr.join(', ')} of ${replicas.join(', ')}`) : mark('good', 'all');
}

const PARTITIONS = [
  { label: 'Partition', by: (row) => row.partition, cell: (row) => row.partition },
  { label: 'Leader', by: (row) => row.leader, cell: (row) => (row.leader === null ? mark('bad', 'none') : row.silent.includes(row.leader) ? mark('bad', `${row.leader} does not respond`) : row.leader) },
  { label: 'Replicas', cell: (row) => row.replicas.join(', ') },
  { label: 'In sync', cell: inSync },
  { label: 'First offset', number: true, by: (row) => row.start, cell: (row) => count(row.start) },
  { label: 'Next offset', number: true, by: (row) => row.end, cell: (row) => count(row.end) },
  { label: 'Records', number: true, by: records, cell: (row) => count(records(row)) },
  { label: 'Size', number: true, by: (row) => row.bytes, cell: (row) => size(row.bytes) },
];

export const topicGroups = {
  ...named(['groups']),
  api: (route) => address('topics', route.parts[1], 'groups'),
  every: 10,
  draw(data, { keep }) {
    if (!data.groups.length) return empty(noneVisible(data, 'groups of this topic', 'No group has read this topic.'), ' The Clients tab also shows consumers without a group.');
    const rows = data.groups.flatMap((group) => group.positions.map((position) => ({ ...position, group: group.group, state: group.state })));
    const cut = data.total > data.groups.length && el('p', { class: 'quiet' }, `The ${count(data.groups.length)} of ${count(data.total)} groups that have findings, members or the most lag.`);
    return [table(keep, 'readers', [
      { label: 'Group', by: (row) => row.group, cell: (row) => [groupLink(row.group), ' ', el('span', { class: 'quiet' }, row.state)] },
      { label: 'Partition', number: true, by: (row) => row.partition, cell: (row) => row.partition },
      { label: 'Committed offset', number: true, by: (row) => row.committed, cell: (row) => count(row.committed) },
      { label: 'Lag', number: true, by: (row) => row.lag, cell: behind },
    ], rows, { search: (row) => row.group, hint: 'Search groups' }), cut];
  },
};

export const topicConfigs = {
  ...named(['configs']),
  api: (route) => address('topics', route.parts[1], 'configs'),
  draw: editableConfigs,
};
