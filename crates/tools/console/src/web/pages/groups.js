// Groups of every kind and their lag, now and over the last day.

import { deleteGroupButton } from '/assets/changes/groups.js';
import { lagCurves, spark } from '/assets/chart.js';
import { address, el, link, text } from '/assets/dom.js';
import { findingList } from '/assets/findings.js';
import { count, duration, plural, timeToSecond } from '/assets/format.js';
import { assigned, empty, groupLink, mark, noneVisible, notice, table, topicLink } from '/assets/parts.js';
import { PROBLEMS, behind, problem } from '/assets/pages/topics.js';
import { ResetForm } from '/assets/pages/reset.js';

export const groups = {
  title: () => 'Groups',
  api: () => '/groups',
  every: 10,
  draw: (data, { keep }) => [
    table(keep, 'groups', COLUMNS, [...data.groups].sort((a, b) => urgency(a) - urgency(b)), {
      search: (group) => `${group.id} ${group.topics.join(' ')}`, hint: 'Search groups and topics', none: noneVisible(data, 'groups', 'No group has read anything yet.'),
    }),
    since(data.since),
  ],
};

const COLUMNS = [
  { label: 'Group', by: (group) => group.id, cell: (group) => groupLink(group.id) },
  { label: 'State', by: (group) => group.state, cell: groupStatus },
  { label: 'Lag', number: true, by: (group) => group.lag, cell: (group) => (group.lag ? plural(group.lag, 'record') : el('span', { class: 'quiet' }, group.lag === 0 ? (group.lost ? '0 records' : 'up to date') : 'unknown')) },
  { label: 'Oldest unread', number: true, by: (group) => group.behind_ms, cell: (group) => (group.behind_ms ? duration(group.behind_ms) : '–') },
  { label: 'Last day', cell: (group) => spark(group.curve) },
  { label: 'Topics', cell: (group) => (group.topics.length ? el('ul', { class: 'plain' }, group.topics.slice(0, 3).map((topic) => el('li', null, topicLink(topic))), group.topics.length > 3 && el('li', { class: 'quiet' }, `and ${group.topics.length - 3} more`)) : '–') },
];

/** Short forms of the checks, for a group whose partitions do not show the problem. */
const CHECKS = {
  KafkaGroupKeepsRebalancing: 'rebalancing',
  KafkaGroupStandsStill: 'stuck',
  KafkaTransactionOpen: 'blocked',
  KafkaGroupFarBehind: 'behind',
  KafkaGroupAbandoned: 'stopped',
  KafkaGroupLostRecords: 'lost records',
  KafkaUnreadRecordsExpire: 'expiring',
  KafkaGroupOffsetsJump: 'offsets jump',
};

/** @param {{ findings?: { check: string, level: string }[] }} group */
function warning({ findings }) {
  return findings?.find((it) => it.level !== 'note');
}

/** Shows the worst that is known about a group. @param {any} group */
export function groupStatus(group) {
  const found = warning(group);
  if (found && !(group.needs_attention && problem(group))) return mark('warning', CHECKS[found.check] ?? 'errors');
  return problem(group) ?? (group.findings?.length ? mark('idle', 'see note') : groupState(group.state));
}

function groupState(name) {
  if (name === 'Stable') return mark('good', 'reading');
  if (name === 'Empty' || name === 'Dead') return mark('idle', 'no members');
  return mark('warning', name.replace(/([a-z])([A-Z])/g, '$1 $2').toLowerCase());
}

// Explains where the lag history comes from, or why there is none.
function since(ms) {
  return el('p', { class: 'quiet' }, ms
    ? `History since ${timeToSecond(ms)}: each group’s coordinator samples it once a minute, and keeps a day in memory for the groups that lag most.`
    : '');
}

export const group = {
  title: (route) => route.parts[1],
  api: (route) => address('groups', route.parts[1]),
  every: 5,
  draw(data, route) {
    const { keep } = route;
    const form = data.kind === 'share' ? null : (keep.reset ??= new ResetForm(data, route));
    const rows = partitions(data);
    form?.offer(rows);
    const status = warning(data) && !data.needs_attention ? groupStatus(data) : !PROBLEMS.includes(data.progress) && groupState(data.state);
    return [
      el('p', { class: 'summary' }, status && [status, ' · '], data.lag === 0 && !data.lost ? 'up to date' : [behind(data)], ' · ', `${data.kind} group, coordinated by broker ${data.coordinator}`),
      ...(data.problems.length > 0 ? findingList(data.problems) : []),
      data.lost > 0 && notice('warning', `Retention deleted ${plural(data.lost, 'record')} before the group read them. A fall in its lag may be that loss.`),
      lagCurves(keep, data.curve),
      since(data.since),
      el('h2', null, 'Partitions'),
      table(keep, 'positions', [...POSITIONS, ...(form ? [resetColumn(form)] : [])], rows, { search: (row) => `${row.topic} ${consumerNames(row)}`, hint: 'Search topics and consumers', none: 'The group has committed no offsets.' }),
      form?.node,
      ...timeline(keep, data),
      el('h2', null, 'Members'),
      data.members?.length ? table(keep, 'members', MEMBERS, data.members) : empty(data.members ? 'The group has no members.' : 'The members are unknown.'),
      deleteGroupButton(data.id, () => route.go('/groups')),
    ];
  },
};

/** The latest events that are shown at first. */
const EVENTS_SHOWN = 12;

/**
 * @param {{ allEvents?: boolean }} keep
 * @param {{ timeline: { time_ms: number, text: string, is_failure?: boolean }[] | null, timeline_since: number }} data
 */
function timeline(keep, { timeline: events, timeline_since }) {
  if (!events) return [];
  const item = (/** @type {(typeof events)[0]} */ event) => el('li', null, el('span', { class: 'quiet' }, timeToSecond(event.time_ms)), el('span', { class: event.is_failure && 'warning' }, text(event.text)));
  const newest = events.toReversed();
  const remember = (/** @type {{ target: HTMLDetailsElement }} */ event) => { keep.allEvents = event.target.open; };
  return [
    el('h2', null, 'Timeline'),
    el('ol', { class: 'timeline' }, newest.slice(0, EVENTS_SHOWN).map(item)),
    newest.length > EVENTS_SHOWN && el('details', { open: keep.allEvents, ontoggle: remember },
      el('summary', null, plural(newest.length - EVENTS_SHOWN, 'earlier event')), el('ol', { class: 'timeline' }, newest.slice(EVENTS_SHOWN).map(item))),
    el('p', { class: 'quiet' }, `${events.length ? 'Complete' : 'No event'} since ${timeToSecond(timeline_since)}.`),
  ];
}

/** @param {ResetForm} form */
function resetColumn(form) {
  const cell = (/** @type {{ topic: string, partition: number }} */ row) => el('button', { type: 'button', 'aria-label': `Reset ${row.topic}-${row.partition}`, onclick: () => form.select(row) }, 'Reset…');
  return { label: 'Change', writes: true, cell };
}

/** Links to the records that the group has yet to commit. @param {{ topic: string, partition: number, next?: number, lag: number | null }} row */
function recordsLink({ topic, partition, next, lag }) {
  if (lag === 0) return el('span', { class: 'quiet' }, '–');
  const query = new URLSearchParams(next === undefined ? { partition: String(partition), from: 'oldest' } : { partition: String(partition), from: 'offset', offset: String(next) });
  return link(`${address('topics', topic, 'messages')}?${query}`, 'Records');
}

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

/** Sorts the worst group or partition first. @param {{ progress?: string, lost?: number, needs_attention?: boolean, findings?: any[] }} row */
function urgency(row) {
  const { progress = '', lost } = row;
  const rank = PROBLEMS.includes(progress) ? PROBLEMS.indexOf(progress) : PROBLEMS.length + (lost ? 0 : 1);
  return row.needs_attention || warning(row) ? rank - PROBLEMS.length - 2 : rank;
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
  { label: 'Lag', number: true, by: (row) => row.lag, cell: (row) => (row.committed === null && row.progress !== 'unassigned' ? el('span', { class: 'quiet' }, 'no commit') : behind(row)) },
  { label: 'Unread', cell: recordsLink },
];

const MEMBERS = [
  { label: 'Client', by: (row) => row.client, cell: (row) => text(row.instance ?? row.client) },
  { label: 'Host', by: (row) => row.host, cell: (row) => text(row.host) },
  { label: 'Assignment', cell: (row) => assigned(row.assigned) },
  { label: 'Member', cell: (row) => el('span', { class: 'quiet id' }, text(row.id)) },
];
