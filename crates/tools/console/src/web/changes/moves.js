// Partition moves: the form that starts them, and the page that shows their progress.

import { review } from '/assets/changes/dialog.js';
import { modeButtons, modeCell, rate } from '/assets/changes/nodes.js';
import { address, el, text } from '/assets/dom.js';
import { plural, size } from '/assets/format.js';
import { field, mark, table, topicLink } from '/assets/parts.js';

const LIST = String.raw`\s*\d+(\s*,\s*\d+)*\s*`;
const RANGES = String.raw`\s*\d+(-\d+)?(\s*,\s*\d+(-\d+)?)*\s*`;

const REPLICAS = [
  { label: 'Partition', by: (move) => move.partition, cell: (move) => move.partition },
  { label: 'From brokers', cell: (move) => move.from.join(', ') },
  { label: 'To brokers', cell: (move) => move.to.map((id, index) => [index > 0 && ', ', move.from.includes(id) ? id : el('strong', null, id)]) },
];

export const moves = {
  title: () => 'Partition moves',
  api: () => '/moves',
  every: 2,
  draw(data, route) {
    const moving = [...new Set(data.moves.map((move) => move.topic))];
    const sum = (name) => data.moves.reduce((total, move) => total + (move[name] ?? 0), 0);
    return [
      data.controller && controllerWork(data.controller, route),
      data.moves.length > 0 && el('p', null, `${plural(data.moves.length, 'partition')} moving; ${size(sum('copied'))} of ${size(sum('bytes'))} copied.`),
      table(route.keep, 'moves', [
        { label: 'Topic', by: (move) => move.topic, cell: (move) => topicLink(move.topic) },
        ...REPLICAS,
        { label: 'Reason', by: (move) => move.reason ?? '', cell: (move) => text(move.reason ?? '–') },
        { label: 'Throttle', number: true, cell: (move) => (move.reason ? rate(move.throttle) : '–') },
        { label: 'Progress', cell: progress },
        { label: 'Action', writes: true, cell: (move) => el('button', { type: 'button', onclick: () => cancel(move.topic, [move.partition], route) }, 'Cancel…') },
      ], data.moves, { search: (move) => move.topic, hint: 'Search topics', none: data.missing.length ? 'No move is known.' : ['No partition is moving.', el('span', { class: 'writes' }, ' A topic’s Manage tab starts a move.')] }),
      data.moves.length > 1 && el('div', { class: 'buttons writes' }, moving.slice(0, 10).map((topic) => el('button', { type: 'button', class: 'wraps', onclick: () => cancel(topic, null, route) }, 'Cancel all moves of ', text(topic), '…'))),
    ];
  },
};

/**
 * @param {{ is_self_balancing: boolean, waiting_for: string | null, modes: any[] }} controller
 * @param {{ keep: object, reload: () => void }} route
 */
function controllerWork(controller, route) {
  return el('div', null,
    el('p', { class: 'quiet' }, `Self-balancing is ${controller.is_self_balancing ? 'on' : 'off'} (`, el('code', null, 'ottla.balance.enable'), ').',
      controller.waiting_for && [' Waiting: ', text(controller.waiting_for)]),
    controller.modes.length > 0 && table(route.keep, 'modes', [
      { label: 'Broker', cell: (mode) => mode.broker },
      { label: 'Mode', cell: modeCell },
      { label: 'Action', writes: true, cell: (mode) => modeButtons(mode.broker, mode, route) },
    ], controller.modes));
}

/** @param {{ bytes: number | null, copied: number | null, down: number[] }} move */
function progress({ bytes, copied, down }) {
  if (down.length) return mark('bad', `waits for broker ${down.join(', ')}`);
  if (bytes === null) return el('span', { class: 'quiet' }, 'unknown');
  return [el('progress', { max: bytes || 1, value: copied, 'aria-label': 'Bytes copied' }), ` ${size(copied)} of ${size(bytes)}`];
}

/**
 * @param {string} topic
 * @param {number[] | null} partitions
 * @param {{ reload: () => void }} route
 */
function cancel(topic, partitions, route) {
  review({
    title: `Cancel moves of ${topic}`,
    label: 'Stop moving',
    path: address('topics', topic, 'move', 'cancel'),
    form: { partitions },
    describe: (preview) => [
      el('p', null, 'The partitions stay on their old brokers, and the data copied so far is discarded.'),
      table({}, 'moves', [REPLICAS[0], { ...REPLICAS[1], label: 'Stays on' }, { label: 'Discarded', number: true, cell: (move) => size(move.copied) }], preview.moves),
    ],
    done: route.reload,
  });
}

/**
 * @param {{ name: string, partitions: number, replicas: number, brokers: number[] }} topic
 * @param {{ go: (path: string) => void }} route
 */
export function moveForm(topic, route) {
  const partitions = el('input', { id: 'move-partitions', placeholder: 'all', pattern: RANGES, title: 'numbers and ranges, such as 0,2-4' });
  const brokers = el('input', { id: 'move-brokers', required: true, value: topic.brokers.join(', '), pattern: LIST, title: 'broker ids, such as 1, 2, 3' });
  const replicas = el('input', { id: 'move-replicas', type: 'number', required: true, min: 1, value: topic.replicas });
  const submit = (event) => {
    event.preventDefault();
    review({
      title: `Move partitions of ${topic.name}`,
      label: 'Start moving',
      path: address('topics', topic.name, 'move'),
      form: {
        partitions: partitions.value.trim() ? expand(partitions.value, topic.partitions) : null,
        brokers: brokers.value.split(',').map(Number),
        replicas: Number(replicas.value),
      },
      describe: (preview) => [
        el('p', null, `This moves ${plural(preview.moves.length, 'partition')}`,
          preview.bytes !== null && [' and copies ', el('strong', null, size(preview.bytes)), ' between brokers'],
          preview.throttle !== null && `, at up to ${rate(preview.throttle)} per broker`, '. The old replicas are deleted when the new ones are in sync.'),
        table({}, 'moves', [...REPLICAS, { label: 'To copy', number: true, cell: (move) => size(move.bytes) }], preview.moves),
      ],
      done: () => route.go('/moves'),
    });
  };
  return el('form', { class: 'row', onsubmit: submit },
    field('Partitions', partitions), field('Spread over brokers', brokers), field('Replicas', replicas), el('button', null, 'Preview…'));
}

/**
 * Expands `0,2-4`. A range ends at the first partition that does not exist, which the preview then reports.
 * @param {string} list
 * @param {number} partitionCount
 */
function expand(list, partitionCount) {
  return list.split(',').flatMap((part) => {
    const [first, last] = [part.split('-')[0], part.split('-').at(-1)].map(Number).sort((a, b) => a - b);
    return Array.from({ length: Math.max(Math.min(last, partitionCount) - first, 0) + 1 }, (_, index) => first + index);
  });
}
