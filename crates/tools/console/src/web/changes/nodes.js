// The modes of brokers that are out of normal service, and the dialogs that change them.

import { review } from '/assets/changes/dialog.js';
import { address, el, text } from '/assets/dom.js';
import { plural, size } from '/assets/format.js';
import { mark } from '/assets/parts.js';

/**
 * @typedef {object} Mode
 * @property {number} broker
 * @property {string} name
 * @property {number} leads
 * @property {number} replicas
 * @property {number} replicas_at_start
 * @property {number | null} bytes
 * @property {string | null} stuck
 */

/** @param {number | null} bytesPerSecond */
export function rate(bytesPerSecond) {
  return bytesPerSecond === null ? 'none' : `${size(bytesPerSecond)}/s`;
}

/**
 * Shows a broker's mode, and how far the controller has come.
 * @param {Mode | null} mode
 */
export function modeCell(mode) {
  if (!mode) return el('span', { class: 'quiet' }, 'normal');
  const total = Math.max(mode.replicas_at_start, mode.replicas, 1);
  const left = `${plural(mode.replicas, 'replica')}${mode.bytes ? `, ${size(mode.bytes)}` : ''} left`;
  return [
    mark(mode.stuck ? 'warning' : 'idle', text(mode.name)),
    mode.name === 'maintenance'
      ? mode.leads > 0 && el('div', { class: 'quiet' }, `still leads ${plural(mode.leads, 'partition')}`)
      : el('div', { class: 'quiet' }, mode.name === 'decommissioning' && el('progress', { max: total, value: total - mode.replicas, 'aria-label': 'Replicas moved' }), ` ${left}`),
    mode.stuck && el('div', { class: 'stuck' }, text(mode.stuck)),
  ];
}

const ACTIONS = {
  maintenance: {
    button: 'Maintenance…',
    title: 'Start maintenance of',
    label: 'Start maintenance',
    path: ['maintenance'],
    describe: (preview) => `The broker hands over ${plural(preview.leads, 'leadership')}, and takes none until you end the maintenance, even after a restart. It keeps its replicas in sync.`,
  },
  end: {
    button: 'End maintenance…',
    title: 'End maintenance of',
    label: 'End maintenance',
    path: ['maintenance', 'end'],
    describe: () => 'The broker may lead partitions again.',
  },
  decommission: {
    button: 'Decommission…',
    title: 'Decommission',
    label: 'Decommission',
    path: ['decommission'],
    describe: (preview) => [
      `The controller moves ${plural(preview.replicas, 'replica')}`, preview.bytes !== null && [' with ', el('strong', null, size(preview.bytes))],
      ` to other brokers, at up to ${rate(preview.throttle)} per broker. Then it removes the broker${preview.is_voter ? ' and its vote in the quorum' : ''}.`,
    ],
  },
  cancel: {
    button: 'Cancel decommission…',
    title: 'Cancel the decommission of',
    label: 'Keep the broker',
    path: ['decommission', 'cancel'],
    describe: (preview) => `The broker stays in the cluster with ${plural(preview.replicas, 'replica')}. Running moves are cancelled; replicas that have already moved do not return.`,
  },
};

/**
 * Returns the buttons that suit a broker's mode.
 * @param {number} id
 * @param {Mode | null} mode
 * @param {{ reload: () => void }} route
 */
export function modeButtons(id, mode, route) {
  const { maintenance, end, decommission, cancel } = ACTIONS;
  const actions = { maintenance: [end, decommission], decommissioning: [cancel] }[mode?.name] ?? [maintenance, decommission];
  const open = (action) => review({
    title: `${action.title} broker ${id}`,
    label: action.label,
    path: address('brokers', id, ...action.path),
    describe: (preview) => el('p', null, action.describe(preview)),
    done: route.reload,
  });
  return el('div', { class: 'buttons modes' }, actions.map((action) => el('button', { type: 'button', class: action === decommission ? 'risky' : null, onclick: () => open(action) }, action.button)));
}
