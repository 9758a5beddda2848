// Groups of every kind and their lag, now and over the last day.

import { deleteGroupButton } from '/assets/changes/groups.js';
import { lagCurves, spark } from '/assets/chart.js';
import { address, el, text } from '/assets/dom.js';
import { count, duration, plural, time } from '/assets/format.js';
import { assigned, empty, groupLink, mark, notice, table, topicLink } from '/assets/parts.js';
import { PROBLEMS, behind, problem } from '/assets/pages/topics.js';
import { reset } from '/assets/pages/reset.js';

export const groups = {
  title: () => 'Groups',
  api: () => '/groups',
  every: 10,
  draw: (data, { keep }) => [
    table(keep, 'groups', COLUMNS, [...data.groups].sort((a, b) => urgency(a) - urgency(b)), {
      search: (group) => `${group.id} ${group.topics.join(' ')}`, hint: 'Search groups and topics', none: 'No group has read anything yet.',
    }),
    since(data.since),
  ],
};

const COLUMNS = [
  { label: 'Group', by: (group) => group.id, cell: (group) => groupLink(group.id) },
  { label: 'State', by: (group) => group.state, cell: (group) => problem(group) ?? groupState(group.state) },
  { label: 'Lag', number: true, by: (group) => group.lag, cell: (group) => (group.lag ? plural(group.lag, 'record') : el('span', { class: 'quiet' }, group.lag === 0 ? (group.lost ? '0 records' : 'up to date') : 'unknown')) },
  { label: 'Oldest unread', number: true, by: (group) => group.behind_ms, cell: (group) => (group.behind_ms ? duration(group.behind_ms) : '–') },
  { label: 'Last day', cell: (group) => spark(group.curve) },
  { label: 'Topics', cell: (group) => (group.topics.length ? el('ul', { class: 'plain' }, group.topics.slice(0, 3).map((topic) => el('li', null, topicLink(topic))), group.topics.length > 3 && el('li', { class: 'quiet' }, `and ${group.topics.length - 3} more`)) : '–') },
];

export function groupState(name) {
  if (name === 'Stable') return mark('good', 'reading');
  if (name === 'Empty' || name === 'Dead') return mark('idle', 'no members');
  return mark('warning', name.replace(/([a-z])([A-Z])/g, '$1 $2').toLowerCase());
}

// Explains where the lag history comes from, or why there is none.
function since(ms) {
  return el('p', { class: 'quiet' }, ms
    ? `History since ${time(ms).slice(0, 16)}: each group’s coordinator samples it once a minute, and keeps a day in memory for the groups that lag most.`
    : '');
}

export const group = {
  title: (route) => route.parts[1],
  api: (route) => address('groups', route.parts[1]),
  every: 5,
  draw(data, route) {
    const { keep } = route;
    return [
      el('p', { class: 'summary' }, !PROBLEMS.includes(data.progress) && [groupState(data.state), ' · '], data.lag === 0 && !data.lost ? 'up to date' : [behind(data)], ' · ', `${data.kind} group, coordinated by broker ${data.coordinator}`),
      data.lost > 0 && notice('warning', `Retention deleted ${plural(data.lost, 'record')} before the group read them. A fall in its lag may be that loss.`),
      lagCurves(keep, data.curve),
      since(data.since),
      el('h2', null, 'Partitions'),
      table(keep, 'positions', POSITIONS, partitions(data), { search: (row) => `${row.topic} ${consumerNames(row)}`, hint: 'Search topics and consumers', none: 'The group has committed no offsets.' }),
      el('h2', null, 'Members'),
      data.members?.length ? table(keep, 'members', MEMBERS, data.members) : empty(data.members ? 'The group has no members.' : 'The members are unknown.'),
      data.kind !== 'share' && (keep.reset ??= reset(data, route)),
      deleteGroupButton(data.id, () => route.go('/groups')),
    ];
  },
};

/** @typedef {{ id: string, name: string, host: string }} Consumer */

/**
 * Returns the partitions that have a committed offset or a consumer. Their `consumers` are null if the members are unknown.
 * @param {{ positions: any[], members: any[] | null }} data
 */
function partitions({ positions, members }) {
  const rows = new Map(positions.map((row) => [`${row.topic}/${row.partition}`, { ...row, consumers: members && [] }]));
  const uses = new Map();
  for (const { client } of members ?? []) uses.set(client, (uses.get(client) ?? 0) + 1);
  for (const { id, instance, client, host, assigned: assignment } of members ?? []) {
    // Many applications give all their consumers the same client id.
    const consumer = { id, host, name: instance ?? (client && uses.get(client) === 1 ? client : `${client} …${id.slice(-6)}`) };
    const add = (/** @type {string} */ topic, /** @type {number} */ partition) => {
      const key = `${topic}/${partition}`;
      if (!rows.has(key)) rows.set(key, { topic, partition, committed: null, end: null, lag: null, consumers: [] });
      rows.get(key).consumers.push(consumer);
    };
    for (const entry of assignment ?? []) {
      for (const partition of entry.partitions) {
        if (entry.source_topics === undefined) add(entry.topic, partition);
        // A Streams task reads this partition only of those source topics that have it.
        for (const topic of entry.source_topics ?? []) rows.get(`${topic}/${partition}`)?.consumers.push(consumer);
      }
    }
  }
  return [...rows.values()].sort((a, b) => urgency(a) - urgency(b) || a.topic.localeCompare(b.topic, 'en') || a.partition - b.partition);
}

/** Sorts the worst group or partition first. @param {{ progress?: string, lost?: number }} row */
function urgency({ progress = '', lost }) {
  return PROBLEMS.includes(progress) ? PROBLEMS.indexOf(progress) : PROBLEMS.length + (lost ? 0 : 1);
}

/** @param {{ consumers: Consumer[] | null }} row */
function consumerNames(row) {
  return (row.consumers ?? []).map(({ name, host }) => `${name} ${host}`).join(' ');
}

/** Lists a partition's consumers. Only a share group has several. @param {{ consumers: Consumer[] | null }} row */
function consumers({ consumers: all }) {
  if (!all?.length) return el('span', { class: 'quiet' }, all ? 'none' : 'unknown');
  return el('ul', { class: 'plain' },
    all.slice(0, 3).map(({ id, name, host }) => el('li', { title: id }, text(name), ' ', el('span', { class: 'quiet id' }, text(host)))),
    all.length > 3 && el('li', { class: 'quiet' }, `and ${all.length - 3} more`));
}

const POSITIONS = [
  { label: 'Topic', by: (row) => row.topic, cell: (row) => topicLink(row.topic) },
  { label: 'Partition', number: true, by: (row) => row.partition, cell: (row) => row.partition },
  { label: 'Consumer', by: consumerNames, cell: consumers },
  { label: 'Committed offset', number: true, by: (row) => row.committed, cell: (row) => count(row.committed) },
  { label: 'End', number: true, by: (row) => row.end, cell: (row) => count(row.end) },
  { label: 'Lag', number: true, by: (row) => row.lag, cell: (row) => (row.committed === null ? el('span', { class: 'quiet' }, 'no commit') : behind(row)) },
];

const MEMBERS = [
  { label: 'Client', by: (row) => row.client, cell: (row) => text(row.instance ?? row.client) },
  { label: 'Host', by: (row) => row.host, cell: (row) => text(row.host) },
  { label: 'Assignment', cell: (row) => assigned(row.assigned) },
  { label: 'Member', cell: (row) => el('span', { class: 'quiet id' }, text(row.id)) },
];
