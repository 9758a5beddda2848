// The recent clients of the cluster or of one topic, and their errors.

import { address, el, text } from '/assets/dom.js';
import { count, duration, plural, size } from '/assets/format.js';
import { named } from '/assets/pages/topics.js';
import { mark, table, topicLink } from '/assets/parts.js';

/**
 * @typedef {{ reason: string, resource: string, count: number, detail: string, seconds_ago: number, is_ongoing: boolean }} Trouble
 * @typedef {{ client: string, user: string, host: string, software: string, connections: number, bytes_in_per_second: number,
 *   bytes_out_per_second: number, producers_per_minute: number, writes: string[], reads: string[], troubles: Trouble[] }} Client
 */

export const clients = {
  title: () => 'Clients',
  api: () => '/clients',
  every: 10,
  /** @param {{ clients: Client[], total: number }} data @param {{ keep: object }} route */
  draw: (data, { keep }) => [
    table(keep, 'clients', COLUMNS, data.clients, { search: words, hint: 'Search clients and topics', none: 'No recent clients.' }),
    el('p', { class: 'quiet' }, data.total > data.clients.length && `The first ${count(data.clients.length)} of ${count(data.total)} clients. `,
      'Rates cover the last minute. Other users’ clients are shown only with Describe on the cluster.'),
  ],
};

export const topicClients = {
  ...clients,
  ...named(['clients']),
  api: (/** @type {{ parts: string[] }} */ route) => address('topics', route.parts[1], 'clients'),
};

/** @type {{ label: string, number?: boolean, by: (row: Client) => string | number, cell: (row: Client) => unknown }[]} */
const COLUMNS = [
  { label: 'Client', by: (row) => row.client, cell: (row) => [text(row.client || '–'), below(text(row.software))] },
  { label: 'Host and user', by: (row) => row.host, cell: (row) => [row.host, below(text(row.user))] },
  { label: 'Connections', number: true, by: (row) => row.connections, cell: connections },
  { label: 'Writes', by: (row) => -row.bytes_in_per_second, cell: (row) => traffic(row.writes, row.bytes_in_per_second) },
  { label: 'Reads', by: (row) => -row.bytes_out_per_second, cell: (row) => traffic(row.reads, row.bytes_out_per_second) },
  { label: 'Troubles', by: (row) => -row.troubles.reduce((sum, it) => sum + it.count, 0), cell: (row) => el('ul', { class: 'plain' }, row.troubles.map(trouble)) },
];

/** @param {Client} row */
function words(row) {
  return [row.client, row.user, row.host, row.software, ...row.writes, ...row.reads, ...row.troubles.map((it) => it.resource)].join(' ');
}

/** @param {...unknown} children */
function below(...children) {
  return el('div', { class: 'quiet' }, ...children);
}

/** @param {Client} row */
function connections(row) {
  return [count(row.connections), row.producers_per_minute > 1 && below(`${plural(row.producers_per_minute, 'producer')}/min`)];
}

/** @param {string[]} topics @param {number} rate */
function traffic(topics, rate) {
  if (!topics.length) return '–';
  return [`${size(rate)}/s`, below(topicLink(topics[0]), topics.length > 1 && ` and ${topics.length - 1} more`)];
}

/** @param {Trouble} it */
function trouble(it) {
  return el('li', null, mark(it.is_ongoing ? 'warning' : 'idle', `${count(it.count)} × ${it.reason.replaceAll('_', ' ')}`), ' ', text(it.resource),
    below(it.detail && [text(it.detail), ' · '], it.seconds_ago ? `${duration(it.seconds_ago * 1000)} ago` : 'just now'));
}
