// Groups of every kind and their lag, now and over the last day.

import { deleteGroupButton } from '/assets/changes/groups.js';
import { lagCurves, spark } from '/assets/chart.js';
import { address, el, text } from '/assets/dom.js';
import { count, duration, plural, time } from '/assets/format.js';
import { assigned, empty, groupLink, mark, table, topicLink } from '/assets/parts.js';
import { behind } from '/assets/pages/topics.js';
import { reset } from '/assets/pages/reset.js';

export const groups = {
  title: () => 'Groups',
  api: () => '/groups',
  every: 10,
  draw: (data, { keep }) => [
    table(keep, 'groups', COLUMNS, data.groups, {
      search: (group) => `${group.id} ${group.topics.join(' ')}`, hint: 'Search groups and topics', none: 'No group has read anything yet.',
    }),
    since(data.since),
  ],
};

const COLUMNS = [
  { label: 'Group', by: (group) => group.id, cell: (group) => groupLink(group.id) },
  { label: 'State', by: (group) => group.state, cell: (group) => state(group.state) },
  { label: 'Lag', number: true, by: (group) => group.lag, cell: (group) => (group.lag ? plural(group.lag, 'record') : el('span', { class: 'quiet' }, group.lag === 0 ? 'up to date' : 'unknown')) },
  { label: 'Oldest unread', number: true, by: (group) => group.behind_ms, cell: (group) => (group.behind_ms ? duration(group.behind_ms) : '–') },
  { label: 'Last day', cell: (group) => spark(group.curve) },
  { label: 'Topics', cell: (group) => (group.topics.length ? el('ul', { class: 'plain' }, group.topics.slice(0, 3).map((topic) => el('li', null, topicLink(topic))), group.topics.length > 3 && el('li', { class: 'quiet' }, `and ${group.topics.length - 3} more`)) : '–') },
];

function state(name) {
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
      el('p', { class: 'summary' }, state(data.state), ' · ', data.lag === 0 ? 'up to date' : [behind(data)], ' · ', `${data.kind} group, coordinated by broker ${data.coordinator}`),
      lagCurves(keep, data.curve),
      since(data.since),
      el('h2', null, 'Partitions'),
      table(keep, 'positions', POSITIONS, data.positions, { search: (row) => row.topic, hint: 'Search topics', none: 'The group has committed no offsets.' }),
      el('h2', null, 'Members'),
      data.members?.length ? table(keep, 'members', MEMBERS, data.members) : empty('The group has no members.'),
      data.kind !== 'share' && (keep.reset ??= reset(data, route)),
      deleteGroupButton(data.id, () => route.go('/groups')),
    ];
  },
};

const POSITIONS = [
  { label: 'Topic', by: (row) => row.topic, cell: (row) => topicLink(row.topic) },
  { label: 'Partition', number: true, by: (row) => row.partition, cell: (row) => row.partition },
  { label: 'Committed offset', number: true, by: (row) => row.committed, cell: (row) => count(row.committed) },
  { label: 'End', number: true, by: (row) => row.end, cell: (row) => count(row.end) },
  { label: 'Lag', number: true, by: (row) => row.lag, cell: behind },
];

const MEMBERS = [
  { label: 'Client', by: (row) => row.client, cell: (row) => text(row.instance ?? row.client) },
  { label: 'Host', by: (row) => row.host, cell: (row) => text(row.host) },
  { label: 'Assignment', cell: (row) => assigned(row.assigned) },
  { label: 'Member', cell: (row) => el('span', { class: 'quiet id' }, text(row.id)) },
];
