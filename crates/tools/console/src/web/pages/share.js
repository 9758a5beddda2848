// Share groups, which deliver each record to any available member.

import { deleteGroupButton, redriveForm } from '/assets/changes/groups.js';
import { el, text } from '/assets/dom.js';
import { count, plural } from '/assets/format.js';
import { assigned, empty, mark, noneVisible, table } from '/assets/parts.js';

export const shareGroups = {
  title: () => 'Share groups',
  api: () => '/share-groups',
  every: 10,
  draw(data, { keep, reload }) {
    if (!data.share_groups.length) return empty(noneVisible(data, 'share groups', 'There are no share groups.'), ' A share group consumes a topic as a queue, and can have more members than partitions.');
    return data.share_groups.map((group, index) => el('section', null,
      el('h2', null, text(group.id), ' ', group.members.length ? mark('good', plural(group.members.length, 'member')) : mark('idle', 'no members')),
      table(keep, `positions-${index}`, POSITIONS, group.positions, { none: 'It has read nothing yet.' }),
      group.positions.some(isCounted) && table(keep, `outcomes-${index}`, OUTCOMES, group.positions.filter(isCounted)),
      group.members.length > 0 && table(keep, `members-${index}`, MEMBERS, group.members),
      redriveForm(group.id, keep, reload),
      deleteGroupButton(group.id, reload)));
  },
};

/** @param {{ done?: number }} position */
const isCounted = (position) => position.done !== undefined;

/**
 * @param {string} label
 * @param {string} field
 */
const jobs = (label, field) => ({ label, number: true, by: (row) => row[field], cell: (row) => (row[field] === undefined ? '–' : count(row[field])) });

const PARTITION = [
  { label: 'Topic', by: (row) => row.topic, cell: (row) => text(row.topic) },
  { label: 'Partition', number: true, by: (row) => row.partition, cell: (row) => row.partition },
];

const POSITIONS = [
  ...PARTITION,
  { label: 'Start offset', number: true, by: (row) => row.start, cell: (row) => (row.start < 0 ? '–' : count(row.start)) },
  { label: 'Lag', number: true, by: (row) => row.lag, cell: (row) => count(row.lag) },
  jobs('Waiting', 'waiting'),
  jobs('In flight', 'in_flight'),
  jobs('Delayed', 'delayed'),
];

const OUTCOMES = [
  ...PARTITION,
  jobs('Done', 'done'),
  jobs('Retried', 'retried'),
  jobs('Timed out', 'timed_out'),
  jobs('Dead-lettered', 'dead_lettered'),
  jobs('Discarded', 'discarded'),
  jobs('Expired', 'expired'),
  jobs('Deleted', 'deleted'),
  { label: 'Latest discarded offsets', cell: (row) => row.discarded_offsets.map(([first, last]) => (first === last ? first : `${first} to ${last}`)).join(', ') },
];

const MEMBERS = [
  { label: 'Client', by: (row) => row.client, cell: (row) => text(row.client) },
  { label: 'Host', by: (row) => row.host, cell: (row) => row.host },
  { label: 'Assignment', cell: (row) => assigned(row.assigned) },
];
