// A topic's history, the skew of its partitions and its hottest keys.

import { get } from '/assets/api.js';
import { address, el, text } from '/assets/dom.js';
import { clock, count, plural, ranges, size } from '/assets/format.js';
import { compact, historyCharts } from '/assets/history.js';
import { inline } from '/assets/messages/details.js';
import { empty, gaps, mark, notice, table, terminal, topicTabs } from '/assets/parts.js';

const BARS_MAX = 12;
/** A partition with this many times the average is marked, unless there are so few records that chance explains it. */
const SKEWED = 1.5;
const RECORDS_PER_PARTITION_MIN = 30;
/** A key with a smaller share of the records is not hot. */
const SHARE_MIN = 0.001;

export const topicCharts = {
  title: (route) => route.parts[1],
  tabs: (route) => topicTabs(route.parts[1], ['charts']),
  api: (route) => address('topics', route.parts[1], 'charts'),
  every: 10,
  draw: (data, { keep }) => [
    historyCharts(keep, address('topics', data.name, 'history'), { isTopic: true }),
    el('h2', null, 'Partition skew'),
    el('div', { class: 'curves skew' },
      spread(`Rate in the last ${data.recent_minutes} minutes`, data.partitions, 'recent_records', (records) => `${compact(records / data.recent_minutes / 60)}/s`),
      spread('Records', data.partitions, 'records', count),
      spread('Size', data.partitions, 'bytes', size)),
    (keep.keys ??= hotKeys(data.name)),
  ],
};

/**
 * Shows one measure for each partition, or for the largest ones.
 * @param {string} title
 * @param {Record<string, number | null>[]} partitions
 * @param {'recent_records' | 'records' | 'bytes'} field
 * @param {(value: number) => string} format
 */
function spread(title, partitions, field, format) {
  const known = partitions.filter((row) => row[field] !== null);
  const sum = (/** @type {string} */ name) => known.reduce((total, row) => total + row[name], 0);
  const total = sum(field);
  const caption = el('figcaption', null, el('span', { class: 'title' }, title), known.length > 0 && el('strong', null, format(total)));
  if (total === 0) return el('figure', { class: 'curve' }, caption, el('p', { class: 'quiet' }, known.length ? 'No records.' : 'Unknown.'));
  const largest = known.toSorted((a, b) => b[field] - a[field]);
  const ratio = largest[0][field] / (total / known.length);
  const isSkewed = ratio >= SKEWED && sum(field === 'bytes' ? 'records' : field) >= RECORDS_PER_PARTITION_MIN * known.length;
  const bar = (row) => el('li', null, el('span', null, row.partition),
    el('progress', { max: largest[0][field], value: row[field], 'aria-hidden': 'true' }), el('span', null, format(row[field])));
  return el('figure', { class: 'curve' }, caption,
    known.length > 1 && el('p', { class: 'quiet' }, isSkewed && [mark('warning', 'skewed'), ' '], `Partition ${largest[0].partition} has ${ratio.toFixed(1)} × the average.`),
    el('ul', { class: 'bars', 'aria-label': `${title} by partition` }, (known.length > BARS_MAX ? largest.slice(0, BARS_MAX) : known).map(bar)),
    known.length > BARS_MAX && el('p', { class: 'quiet' }, `The largest of ${count(known.length)} partitions.`));
}

const KEYS = [
  { label: 'Key', cell: (row) => (row.key === null ? el('span', { class: 'quiet' }, 'no key') : el('code', null, inline(row.key, 'auto', 120))) },
  { label: 'Share', cell: (row) => el('div', { class: 'share' }, el('progress', { max: 1, value: row.share, 'aria-hidden': 'true' }), `${(row.share * 100).toFixed(1)} %`) },
  { label: 'In the sample', number: true, cell: (row) => count(row.records) },
  { label: 'Partitions', cell: (row) => ranges(row.partitions) },
];

/** Returns the section of the hottest keys. It reads records, so it refreshes only on request. @param {string} topic */
function hotKeys(topic) {
  const content = el('div', null, el('p', { class: 'quiet', role: 'status' }, 'Reading a sample…'));
  let isLoading = false;
  const load = async () => {
    if (isLoading) return;
    isLoading = true;
    content.setAttribute('aria-busy', 'true');
    const shown = await get(address('topics', topic, 'keys')).then(sample, (failure) => [notice('warning', text(failure.message))]);
    content.replaceChildren(...shown.filter(Boolean));
    content.removeAttribute('aria-busy');
    isLoading = false;
  };
  load();
  return el('section', { class: 'hot-keys' },
    el('header', null, el('h2', null, 'Hottest keys'), el('button', { type: 'button', onclick: load }, 'Sample again')), content);
}

/** @param {{ keys: { share: number }[], sampled_records: number, sampled_partitions: number, recent_minutes: number | null, command: string, missing: object[] }} data */
function sample(data) {
  if (data.keys.length === 0) return [gaps(data.missing), empty('There are no records to sample.')];
  const hot = data.keys.filter((key) => key.share >= SHARE_MIN);
  const basis = data.recent_minutes ? `records of the last ${data.recent_minutes} minutes` : 'records';
  return [
    gaps(data.missing),
    el('p', { class: 'quiet' }, `Estimated from a sample at ${clock(Date.now())}: ${plural(data.sampled_records, 'record')} near the end of ${plural(data.sampled_partitions, 'partition')}, weighted by each partition’s ${basis}. The command below counts exactly.`),
    table({}, 'keys', KEYS, hot, { none: `No key stands out: each has less than ${100 * SHARE_MIN} % of the records.` }),
    terminal(data.command),
  ];
}
