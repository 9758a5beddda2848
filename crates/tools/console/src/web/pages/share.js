// Share groups, which deliver each record to any available member.

import { deleteGroupButton, redriveForm } from '/assets/changes/groups.js';
import { address, el, link, text } from '/assets/dom.js';
import { count, plural, time } from '/assets/format.js';
import { assigned, empty, mark, noneVisible, notice, table } from '/assets/parts.js';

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
      group.positions.some(hasFailed) && el('p', null, link(address('share-groups', group.id), 'Show the failed jobs')),
      redriveForm(group.id, keep, reload),
      deleteGroupButton(group.id, reload)));
  },
};

export const failedJobs = {
  title: ({ parts }) => `Failed jobs of ${parts[1]}`,
  api: ({ parts }) => address('share-groups', parts[1]),
  every: 10,
  draw: (data, { keep, reload }) => [
    data.failed === null
      ? notice('warning', 'These brokers keep no list of failed jobs. Read the group’s dead-letter topic instead.')
      : el('div', null,
        el('p', null, `Failed jobs that wait in their topics: ${count(data.failed)}. Looking at them uses up no delivery.`),
        table(keep, 'failed', FAILED, data.ranges, { none: 'The group has no failed jobs.' })),
    data.omitted_ranges > 0 && el('p', { class: 'quiet' }, `Older ranges of offsets that are not listed: ${count(data.omitted_ranges)}.`),
    redriveForm(data.id, keep, reload),
  ],
};

/** @param {{ failed?: number, failed_deleted?: number }} position */
const hasFailed = ({ failed = 0, failed_deleted = 0 }) => failed + failed_deleted > 0;

/**
 * @param {number} first
 * @param {number} last
 */
const offsets = (first, last) => (first === last ? String(first) : `${first} to ${last}`);

/** @param {{ topic: string, partition: number, first_offset: number, last_offset: number, is_deleted: boolean }} range */
function jobsLink({ topic, partition, first_offset, last_offset, is_deleted }) {
  if (is_deleted) return el('span', { class: 'quiet' }, 'deleted from the topic');
  if (first_offset === last_offset) return link(address('topics', topic, 'messages', String(partition), String(first_offset)), 'Record');
  const query = new URLSearchParams({ filter: `partition == ${partition} and offset >= ${first_offset} and offset <= ${last_offset}` });
  return link(`${address('topics', topic, 'messages')}?${query}`, 'Records');
}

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
  jobs('Failed', 'failed'),
];

/** @type {Record<string, string>} */
const CAUSES = { rejected: 'Rejected', delivery_limit: 'Out of deliveries', expired: 'Expired', mixed: 'Various; includes finished jobs' };

const FAILED = [
  ...PARTITION,
  { label: 'Offsets', by: (row) => row.first_offset, cell: (row) => offsets(row.first_offset, row.last_offset) },
  { label: 'Cause', by: (row) => row.cause, cell: (row) => CAUSES[row.cause] },
  { label: 'Last failure', by: (row) => row.failed_at_ms, cell: (row) => time(row.failed_at_ms) },
  { label: 'Jobs', cell: jobsLink },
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
  { label: 'Latest discarded offsets', cell: (row) => row.discarded_offsets.map(([first, last]) => offsets(first, last)).join(', ') },
];

const MEMBERS = [
  { label: 'Client', by: (row) => row.client, cell: (row) => text(row.client) },
  { label: 'Host', by: (row) => row.host, cell: (row) => row.host },
  { label: 'Assignment', cell: (row) => assigned(row.assigned) },
];
