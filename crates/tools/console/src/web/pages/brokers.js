// Brokers, their log directories and the controller quorum.

import { modeButtons, modeCell } from '/assets/changes/nodes.js';
import { address, el, link, text } from '/assets/dom.js';
import { count, duration, size } from '/assets/format.js';
import { historyCharts } from '/assets/history.js';
import { configs, mark, notice, table, topicLink } from '/assets/parts.js';

export const brokers = {
  title: () => 'Brokers',
  api: () => '/brokers',
  every: 5,
  draw: (data, route) => [
    table(route.keep, 'brokers', [
      ...BROKERS,
      { label: 'Mode', by: (row) => row.mode?.name ?? '', cell: (row) => (data.has_modes ? modeCell(row.mode) : '–') },
      { label: 'Action', writes: true, cell: (row) => data.has_modes && modeButtons(row.id, row.mode, route) },
    ], data.brokers),
    data.decommissioned.length > 0 && el('p', { class: 'quiet' }, `Decommissioned, and safe to stop: ${data.decommissioned.join(', ')}`),
    el('p', { class: 'quiet' }, `Cluster ${data.cluster_id}`),
  ],
};

const BROKERS = [
  { label: 'Broker', by: (row) => row.id, cell: (row) => (row.is_up ? link(address('brokers', row.id), row.id) : row.id) },
  { label: 'State', by: (row) => String(row.is_up), cell: (row) => (row.is_up ? mark('good', 'up') : mark('bad', row.is_fenced ? 'down' : 'does not respond')) },
  { label: 'Address', by: (row) => row.address, cell: (row) => text(row.address) },
  { label: 'Rack', by: (row) => row.rack ?? '', cell: (row) => text(row.rack ?? '–') },
  { label: 'Leaders', number: true, by: (row) => row.leads, cell: (row) => count(row.leads) },
  { label: 'Replicas', number: true, by: (row) => row.holds, cell: (row) => count(row.holds) },
  { label: 'Data', number: true, by: (row) => row.bytes, cell: (row) => size(row.bytes) },
  { label: 'Disk free', number: true, by: (row) => row.room_percent, cell: (row) => (row.room_percent === null ? '–' : `${row.room_percent} %`) },
];

export const broker = {
  title: (route) => `Broker ${route.parts[1]}`,
  api: (route) => address('brokers', route.parts[1]),
  draw: (data, { keep }) => [historyCharts(keep, address('brokers', data.broker, 'history')), el('h2', null, 'Configuration'), configs(keep, data.configs)],
};

export const logDirs = {
  title: () => 'Log directories',
  api: () => '/log-dirs',
  every: 15,
  draw: (data, { keep }) => data.log_dirs.map((dir, index) => el('section', null,
    el('h2', null, `Broker ${dir.broker} `, el('code', null, text(dir.path))),
    dir.error ? notice('bad', `Offline: ${dir.error}`) : diskSpace(dir),
    table(keep, `logs-${index}`, LOGS, dir.largest, { none: 'It is empty.', caption: dir.partitions > dir.largest.length ? `The largest of ${dir.partitions} logs` : null }))),
};

function diskSpace(dir) {
  if (dir.total === null || dir.usable === null) return el('p', null, `${size(dir.bytes)} of logs`);
  const used = dir.total - dir.usable;
  return el('p', { class: 'room' }, el('progress', { max: dir.total, value: used, 'aria-label': 'Disk used' }),
    ` ${size(dir.usable)} free of ${size(dir.total)}; ${size(dir.bytes)} are logs of this broker`);
}

const LOGS = [
  { label: 'Topic', by: (row) => row.topic, cell: (row) => topicLink(row.topic) },
  { label: 'Partition', number: true, by: (row) => row.partition, cell: (row) => row.partition },
  { label: 'Size', number: true, by: (row) => row.bytes, cell: (row) => size(row.bytes) },
];

export const quorum = {
  title: () => 'Quorum',
  api: () => '/quorum',
  every: 5,
  draw: (data, { keep }) => [
    data.leader === null
      ? notice('bad', 'There is no active controller.')
      : el('p', null, `Controller ${data.leader} is active, in epoch ${data.epoch}. ${count(data.committed)} metadata records are committed.`),
    table(keep, 'members', QUORUM, data.members),
  ],
};

const QUORUM = [
  { label: 'Node', by: (row) => row.id, cell: (row) => row.id },
  { label: 'Role', by: (row) => row.role, cell: (row) => ({ leader: 'active controller', voter: 'controller', observer: 'observer' })[row.role] },
  { label: 'Address', by: (row) => row.address ?? '', cell: (row) => text(row.address ?? '–') },
  { label: 'State', by: (row) => row.silent_ms, cell: replicaState },
  { label: 'Records behind', number: true, by: (row) => row.lag, cell: (row) => count(row.lag) },
  { label: 'Caught up', number: true, by: (row) => row.behind_ms, cell: caughtUp },
];

/** @param {{ is_responding: boolean, behind_ms: number | null }} row */
function replicaState({ is_responding, behind_ms }) {
  if (!is_responding) return mark('bad', 'does not respond');
  return behind_ms === 0 ? mark('good', 'up to date') : mark(behind_ms > 30000 ? 'warning' : 'idle', 'behind');
}

/** A controller cannot have been caught up after its last response. @param {{ behind_ms: number | null, silent_ms: number | null }} row */
function caughtUp({ behind_ms, silent_ms }) {
  if (behind_ms !== null) return behind_ms === 0 ? 'now' : `${duration(behind_ms)} ago`;
  if (silent_ms === null) return 'not since the last election';
  return silent_ms < 1000 ? 'not yet' : `≥ ${duration(silent_ms)} ago`;
}
