// A topic's settings, with controls that edit and reset them.

import { review } from '/assets/changes/dialog.js';
import { address, el, text } from '/assets/dom.js';
import { exactDuration, size } from '/assets/format.js';
import { configs, field, notice, table } from '/assets/parts.js';

/**
 * @param {{ name: string, configs: any[] }} data
 * @param {{ keep: any, reload: () => void }} route
 */
export function editableConfigs(data, route) {
  const key = el('input', { id: 'setting-key', required: true, list: 'setting-keys', placeholder: 'retention.ms', autocomplete: 'off', autocapitalize: 'off' });
  const value = el('input', { id: 'setting-value', placeholder: '7d', autocomplete: 'off', autocapitalize: 'off' });
  const change = (settings) => review({
    title: `Change the settings of ${data.name}`,
    label: 'Apply',
    path: address('topics', data.name, 'configs'),
    form: { settings },
    describe,
    done: () => {
      route.keep.changed = Object.keys(settings).join(', ');
      route.reload();
    },
  });
  const edit = (config) => {
    key.value = config.name;
    value.value = config.value ?? '';
    value.focus();
    value.select();
  };
  const buttons = (config) => el('div', { class: 'buttons' },
    el('button', { type: 'button', 'aria-label': `Edit ${config.name}`, onclick: () => edit(config) }, 'Edit'),
    config.source === 'this topic' && el('button', { type: 'button', 'aria-label': `Reset ${config.name}`, onclick: () => change({ [config.name]: null }) }, 'Reset…'));
  const submit = (event) => {
    event.preventDefault();
    change({ [key.value.trim()]: value.value });
  };
  return [
    route.keep.changed && notice('good', 'Changed ', text(route.keep.changed), '.'),
    el('section', { class: 'panel action writes' }, el('h2', null, 'Change a setting'),
      el('p', { class: 'quiet' }, 'Durations and sizes can have a unit, such as 7d or 1GiB.'),
      el('form', { class: 'row', onsubmit: submit }, field('Key', key), field('Value', value), el('button', null, 'Preview…')),
      el('datalist', { id: 'setting-keys' }, data.configs.map((config) => el('option', { value: config.name })))),
    configs(route.keep, data.configs, [{ label: 'Action', writes: true, cell: buttons }]),
  ];
}

/** @param {{ changes: any[] }} preview */
function describe({ changes }) {
  return [
    table({}, 'changes', [
      { label: 'Key', cell: (change) => el('code', null, text(change.key)) },
      { label: 'Now', cell: (change) => shown(change.key, change.from, 'not set') },
      { label: 'Afterwards', cell: (change) => [el('strong', null, shown(change.key, change.to, 'the default')), change.is_reset && change.to !== null && el('div', { class: 'quiet' }, 'inherited')] },
    ], changes),
  ];
}

/**
 * Shows a value, followed by the duration or size that it stands for.
 * @param {string} key
 * @param {string | null} value
 * @param {string} absent
 */
function shown(key, value, absent) {
  if (!value) return el('span', { class: 'quiet' }, value === null ? absent : 'empty');
  const number = Number(value);
  const format = key.endsWith('.ms') ? exactDuration : key.endsWith('.bytes') ? size : null;
  return [el('code', null, text(value)), format !== null && number >= 1000 && number < 1e15 && ` (${format(number)})`];
}
