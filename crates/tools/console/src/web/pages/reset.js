// Resets a group's offsets: previews the changes, then applies exactly those.

import { post } from '/assets/api.js';
import { address, el, text } from '/assets/dom.js';
import { count, plural } from '/assets/format.js';
import { field, notice, table, terminal } from '/assets/parts.js';

const KINDS = [['earliest', 'To the beginning'], ['latest', 'To the end'], ['time', 'To a time'], ['offset', 'To an offset'], ['shift', 'By a number of records']];

export function reset(data, route) {
  const topics = [...new Set(data.positions.map((position) => position.topic))];
  const topic = el('select', null, el('option', { value: '' }, 'All topics of the group'), topics.map((name) => el('option', { value: name }, name)));
  const kind = el('select', null, KINDS.map(([value, label]) => el('option', { value }, label)));
  const number = el('input', { type: 'number' });
  const date = el('input', { type: 'datetime-local', step: 1 });
  const numberField = field('Number', number);
  const dateField = field('Time', date);
  const toggleFields = () => { numberField.hidden = !['offset', 'shift'].includes(kind.value); dateField.hidden = kind.value !== 'time'; };
  kind.addEventListener('change', toggleFields);
  toggleFields();
  const result = el('div', { 'aria-live': 'polite' });
  const preview = async (event) => {
    event.preventDefault();
    const request = { topic: topic.value === '' ? null : topic.value, to: kind.value };
    if (!numberField.hidden) request.value = Number(number.value);
    if (!dateField.hidden) request.value = new Date(date.value).getTime();
    await showResult(result, () => post(address('groups', data.id, 'reset', 'preview'), request), (plan) => renderPlan(plan, data.id, result, route));
  };
  return el('details', { class: 'panel writes' }, el('summary', null, 'Reset offsets'),
    el('form', { class: 'row', onsubmit: preview }, field('Topic', topic), field('Reset', kind), numberField, dateField, el('button', { class: 'main' }, 'Show what would change')), result);
}

async function showResult(container, load, draw) {
  try {
    container.replaceChildren(...[draw(await load())].flat().filter(Boolean));
  } catch (failure) {
    container.replaceChildren(notice('bad', text(failure.message)));
  }
}

const COLUMNS = [
  { label: 'Topic', cell: (step) => text(step.topic) },
  { label: 'Partition', number: true, cell: (step) => step.partition },
  { label: 'Current offset', number: true, cell: (step) => (step.from === null ? 'none' : count(step.from)) },
  { label: 'New offset', number: true, cell: (step) => el('strong', null, count(step.to)) },
  { label: 'Difference', number: true, cell: difference },
  { label: 'New lag', number: true, cell: (step) => count(step.lag) },
];

function difference(step) {
  if (step.from === null || step.from === step.to) return el('span', { class: 'quiet' }, 'none');
  const by = step.to - step.from;
  return by < 0 ? `reads ${plural(-by, 'record')} again` : `skips ${plural(by, 'record')}`;
}

function renderPlan(plan, id, result, route) {
  const changes = plan.steps.filter((step) => step.from !== step.to);
  const apply = () => showResult(result, () => post(address('groups', id, 'reset'), changes), (done) => {
    route.reload();
    return done.done
      ? notice('good', `${plural(changes.length, 'offset')} changed.`)
      : notice('bad', 'Some offsets were not changed: ', done.missing.map((gap) => [text(gap.what), ': ', text(gap.why), '. ']));
  });
  return [
    plan.missing.length > 0 && notice('warning', 'Skipped because they are unavailable: ', plan.missing.map((gap) => [text(gap.what), ' '])),
    table({}, 'steps', COLUMNS, plan.steps),
    terminal(plan.command),
    plan.obstacle ? notice('warning', text(plan.obstacle))
      : changes.length ? el('button', { type: 'button', class: 'danger', onclick: apply }, `Change ${plural(changes.length, 'offset')}`)
        : notice('good', 'Nothing would change.'),
  ];
}
