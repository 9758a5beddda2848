// The buttons that delete a group, send its failed jobs back, and abort a transaction.

import { review } from '/assets/changes/dialog.js';
import { address, el, text } from '/assets/dom.js';
import { count, duration, plural } from '/assets/format.js';
import { notice, table } from '/assets/parts.js';

const PARTITION = [
  { label: 'Topic', cell: (row) => text(row.topic) },
  { label: 'Partition', number: true, cell: (row) => row.partition },
];

/**
 * @param {string} id
 * @param {() => void} done
 */
export function deleteGroupButton(id, done) {
  const describe = ({ offsets, lag }) => [
    lag > 0 && el('p', null, `The group has ${plural(lag, 'unread record')}.`),
    offsets.length > 0 && table({}, 'offsets', [...PARTITION, { label: 'Offset', number: true, cell: (row) => count(row.offset) }], offsets),
  ];
  const onclick = () => review({ title: `Delete group ${id}`, label: 'Delete the group', path: address('groups', id, 'delete'), describe, done });
  return el('button', { type: 'button', class: 'risky writes', onclick }, 'Delete group…');
}

/**
 * @param {string} id
 * @param {Record<string, any>} keep Outlives a redraw of the page.
 * @param {() => void} done
 */
export function redriveForm(id, keep, done) {
  const key = `redrive-${id}`;
  const describe = ({ jobs, written, unmatched }) => [
    el('p', null, Object.keys(written).length
      ? 'Jobs that remain only as dead letters are written to their topics again. The others become available in place, for this group only. '
      : 'The jobs become available again in place, for this group only. ',
    unmatched > 0 && `${plural(unmatched, 'job')} that the filter does not match can be sent later.`),
    table({}, 'jobs', [
      { label: 'Topic', cell: ([topic]) => text(topic) },
      { label: 'Jobs', number: true, cell: ([, sent]) => count(sent) },
      { label: 'Of these, written again', number: true, cell: ([topic]) => count(Object.hasOwn(written, topic) ? written[topic] : 0) },
    ], Object.entries(jobs)),
  ];
  const report = ({ jobs, left }) => notice('good',
    `Sent ${plural(Object.values(jobs).reduce((sum, sent) => sum + sent, 0), 'job')} back.`,
    left > 0 && ` Failed jobs that still wait: ${count(left)}.`);
  const input = el('input', { value: keep[key] ?? '', spellcheck: 'false', placeholder: 'all', oninput: () => { keep[key] = input.value; } });
  const onsubmit = (event) => {
    event.preventDefault();
    const form = { filter: input.value.trim() || null };
    review({ title: `Send back the failed jobs of ${id}`, label: 'Send them back', path: address('groups', id, 'redrive'), form, describe, report, done });
  };
  return el('form', { class: 'writes', onsubmit },
    el('label', { class: 'field' }, el('span', null, 'Filter for failed jobs'), input),
    el('div', { class: 'buttons' }, el('button', null, 'Send failed jobs back…')));
}

/**
 * @param {string} id
 * @param {() => void} done
 */
export function abortButton(id, done) {
  const describe = ({ partitions, age_ms, timeout_ms }) => [
    el('p', null, 'Consumers with isolation.level=read_committed continue with the other records once it is aborted.'),
    table({}, 'partitions', [...PARTITION,
      { label: 'Open since offset', number: true, cell: (row) => count(row.first_offset) },
      { label: 'Records held back', number: true, cell: (row) => count(row.held_back) },
    ], partitions),
    el('p', null, `It has been open for ${duration(age_ms)}. The broker aborts it by itself after ${duration(timeout_ms)}.`),
  ];
  const onclick = () => review({ title: `Abort the transaction of ${id}`, label: 'Abort the transaction', path: address('transactions', id, 'abort'), describe, done });
  return el('button', { type: 'button', class: 'risky', onclick }, 'Abort…');
}
