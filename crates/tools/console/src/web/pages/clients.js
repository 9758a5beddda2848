// The recent clients of the cluster or of one topic, and their errors.

import { address, el, text } from '/assets/dom.js';
import { count, duration, plural, size } from '/assets/format.js';
import { named } from '/assets/pages/topics.js';
import { groupLink, mark, table, topicLink } from '/assets/parts.js';

/**
 * @typedef {{ reason: string, resource: string, request: string | null, error: string | null, count: number, detail: string, seconds_ago: number, is_ongoing: boolean }} Trouble
 * @typedef {{ client: string, user: string, host: string, software: string, connections: number, bytes_in_per_second: number,
 *   bytes_out_per_second: number, producers_per_minute: number, writes: string[], reads: string[], groups: string[], troubles: Trouble[],
 *   instances?: string[] }} Client
 */

export const clients = {
  title: () => 'Clients',
  api: () => '/clients',
  every: 10,
  /** @param {{ clients: Client[], total: number }} data @param {{ keep: object }} route */
  draw: (data, { keep }) => [
    table(keep, 'clients', COLUMNS, fold(data.clients), { search: words, hint: 'Search clients and topics', none: 'No recent clients.' }),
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
  { label: 'Client', by: (row) => row.client, cell: name },
  { label: 'Host and user', by: (row) => row.host, cell: (row) => [row.host, below(text(row.user))] },
  { label: 'Connections', number: true, by: (row) => row.connections, cell: connections },
  { label: 'Writes', by: (row) => -row.bytes_in_per_second, cell: (row) => traffic(row.writes, row.bytes_in_per_second) },
  { label: 'Reads', by: (row) => -row.bytes_out_per_second, cell: (row) => traffic(row.reads, row.bytes_out_per_second) },
  { label: 'Groups', by: (row) => row.groups.join(' '), cell: groups },
  { label: 'Troubles', by: (row) => -row.troubles.reduce((sum, it) => sum + it.count, 0), cell: (row) => el('ul', { class: 'plain' }, row.troubles.map(trouble)) },
];

/** Fewer numbered clients keep their own rows. */
const FOLDED_MIN = 3;

/**
 * Joins the clients with the same host, user, library and groups whose ids differ only in a trailing number, because libraries number their instances.
 * @param {Client[]} all
 * @returns {Client[]}
 */
function fold(all) {
  /** @type {Map<string, Client[]>} */
  const applications = new Map();
  for (const row of all) {
    const key = JSON.stringify([row.host, row.user, row.software, row.groups.toSorted(), stem(row)]);
    if (!applications.has(key)) applications.set(key, []);
    applications.get(key).push(row);
  }
  return [...applications.values()].flatMap((rows) => (rows.length < FOLDED_MIN ? rows : [sum(rows)]));
}

/** @param {Client} row */
function stem(row) {
  return row.client.replace(/\d+$/, '');
}

/** @param {Client[]} rows @returns {Client} */
function sum(rows) {
  const total = (/** @type {string} */ key) => [key, rows.reduce((value, row) => value + row[key], 0)];
  const union = (/** @type {string} */ key) => [key, [...new Set(rows.flatMap((row) => row[key]))]];
  /** @type {Map<string, Trouble>} */
  const troubles = new Map();
  for (const it of rows.flatMap((row) => row.troubles)) {
    const key = JSON.stringify([it.reason, it.resource, it.request, it.error]);
    const known = troubles.get(key) ?? { ...it, count: 0 };
    troubles.set(key, { ...(it.seconds_ago < known.seconds_ago ? it : known), count: known.count + it.count, is_ongoing: known.is_ongoing || it.is_ongoing });
  }
  return {
    ...rows[0],
    ...Object.fromEntries([...['connections', 'bytes_in_per_second', 'bytes_out_per_second', 'producers_per_minute'].map(total), ...['writes', 'reads', 'groups'].map(union)]),
    client: `${stem(rows[0])}*`,
    instances: rows.map((row) => row.client).sort((a, b) => a.localeCompare(b, 'en', { numeric: true })),
    troubles: [...troubles.values()],
  };
}

/** @param {Client} row */
function name({ client, instances, software }) {
  const range = instances && below(`${plural(instances.length, 'client')}, `, text(instances[0]), ' to ', text(instances.at(-1)));
  return [text(client || '–'), range, below(text(software))];
}

/** @param {Client} row */
function groups({ groups: ids }) {
  return ids.length ? [groupLink(ids[0]), ids.length > 1 && below(`and ${ids.length - 1} more`)] : '–';
}

/** @param {Client} row */
function words(row) {
  return [row.client, ...row.instances ?? [], row.user, row.host, row.software, ...row.groups, ...row.writes, ...row.reads, ...row.troubles.map((it) => it.resource)].join(' ');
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
  return el('li', null, mark(it.is_ongoing ? 'warning' : 'idle', `${count(it.count)} × ${it.error ?? it.reason.replaceAll('_', ' ')}`), ' ', text(it.resource),
    below(it.request && `${it.request} · `, it.detail && [text(it.detail), ' · '], it.seconds_ago ? `${duration(it.seconds_ago * 1000)} ago` : 'just now'));
}
