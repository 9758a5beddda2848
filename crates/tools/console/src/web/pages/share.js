// Share groups, which deliver each record to any available member.

import { deleteGroupButton } from '/assets/changes/groups.js';
import { el, text } from '/assets/dom.js';
import { count, plural } from '/assets/format.js';
import { assigned, empty, mark, table } from '/assets/parts.js';

export const shareGroups = {
  title: () => 'Share groups',
  api: () => '/share-groups',
  every: 10,
  draw(data, { keep, reload }) {
    if (!data.share_groups.length) return empty('There are no share groups. A share group consumes a topic as a queue, and can have more members than partitions.');
    return data.share_groups.map((group, index) => el('section', null,
      el('h2', null, text(group.id), ' ', group.members.length ? mark('good', plural(group.members.length, 'member')) : mark('idle', 'no members')),
      table(keep, `positions-${index}`, POSITIONS, group.positions, { none: 'It has read nothing yet.' }),
      group.members.length > 0 && table(keep, `members-${index}`, MEMBERS, group.members),
      deleteGroupButton(group.id, reload)));
  },
};

const POSITIONS = [
  { label: 'Topic', by: (row) => row.topic, cell: (row) => text(row.topic) },
  { label: 'Partition', number: true, by: (row) => row.partition, cell: (row) => row.partition },
  { label: 'Start offset', number: true, by: (row) => row.start, cell: (row) => (row.start < 0 ? '–' : count(row.start)) },
  { label: 'Lag', number: true, by: (row) => row.lag, cell: (row) => count(row.lag) },
];

const MEMBERS = [
  { label: 'Client', by: (row) => row.client, cell: (row) => text(row.client) },
  { label: 'Host', by: (row) => row.host, cell: (row) => row.host },
  { label: 'Assignment', cell: (row) => assigned(row.assigned) },
];
