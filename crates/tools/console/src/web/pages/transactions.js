// Open transactions.

import { abortButton } from '/assets/changes/groups.js';
import { el, text } from '/assets/dom.js';
import { duration } from '/assets/format.js';
import { assigned, empty, mark, noneVisible, table } from '/assets/parts.js';

/** Every open transaction delays consumers. After this time, they notice. */
const BLOCKING_MS = 5000;

export const transactions = {
  title: () => 'Open transactions',
  api: () => '/transactions',
  every: 5,
  draw(data, { keep, query, reload }) {
    const action = { label: 'Action', writes: true, cell: (row) => row.state === 'Ongoing' && abortButton(row.id, reload) };
    if (!data.transactions.length) return empty(noneVisible(data, 'open transactions', 'No transaction is open.'));
    return [
      el('p', null, 'Consumers with isolation.level=read_committed wait for the oldest open transaction of each partition.'),
      table(keep, 'transactions', [...COLUMNS, action], data.transactions, {
        search: (row) => [row.id, ...row.topics.map(({ topic }) => topic)].join(' '), initialSearch: query.get('topic'), hint: 'Search transactional ids and topics',
      }),
    ];
  },
};

const COLUMNS = [
  { label: 'Transactional id', by: (row) => row.id, cell: (row) => text(row.id) },
  { label: 'State', by: (row) => row.state, cell: state },
  { label: 'Open for', number: true, by: (row) => row.age_ms, cell: (row) => duration(row.age_ms) },
  { label: 'Timeout', number: true, by: (row) => row.timeout_ms, cell: (row) => duration(row.timeout_ms) },
  { label: 'Writes to', cell: (row) => assigned(row.topics) },
  { label: 'Producer', number: true, by: (row) => row.producer, cell: (row) => `${row.producer}, epoch ${row.epoch}` },
];

function state(row) {
  if (row.state === 'PrepareCommit') return mark('idle', 'committing');
  if (row.state === 'PrepareAbort') return mark('idle', 'aborting');
  return row.age_ms > BLOCKING_MS ? mark('warning', 'open, blocks consumers') : mark('idle', 'open');
}
