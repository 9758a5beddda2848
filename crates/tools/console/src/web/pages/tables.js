// The list of Iceberg tables.

import { el, text } from '/assets/dom.js';
import { count, duration, size } from '/assets/format.js';
import { empty, mark, table, topicLink } from '/assets/parts.js';

export const tables = {
  title: () => 'Tables',
  api: () => '/tables',
  every: 10,
  draw(data, { keep }) {
    if (!data.tables.length) return empty('No topic has an Iceberg table.');
    return [
      ...data.tables.filter((row) => row.error).map((row) => el('p', null, mark('warning', row.state), ' ', text(`${row.name}: ${row.error}`))),
      table(keep, 'tables', COLUMNS, data.tables, { search: (row) => `${row.name} ${row.topic}`, hint: 'Search tables' }),
    ];
  },
};

const COLUMNS = [
  { label: 'Table', by: (row) => row.name, cell: (row) => text(`${row.namespace}.${row.name}`) },
  { label: 'Topic', by: (row) => row.topic, cell: (row) => topicLink(row.topic) },
  { label: 'Mode', by: (row) => row.mode, cell: (row) => row.mode },
  { label: 'State', by: (row) => row.state, cell: (row) => mark(row.error ? 'warning' : row.state === 'running' ? 'good' : 'idle', row.state) },
  { label: 'Rows', number: true, by: (row) => row.rows, cell: (row) => count(row.rows) },
  { label: 'Size', number: true, by: (row) => row.bytes, cell: (row) => size(row.bytes) },
  { label: 'Lag', number: true, by: (row) => row.lag_ms, cell: (row) => (row.lag_ms === null ? 'unknown' : duration(row.lag_ms)) },
  { label: 'Invalid', number: true, by: (row) => row.invalid_records, cell: (row) => count(row.invalid_records) },
];
