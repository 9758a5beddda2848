// Other offsets for a group: shows what would change, then does exactly that.

import { post } from '/assets/api.js';
import { address, el, text } from '/assets/dom.js';
import { count, plural } from '/assets/format.js';
import { field, notice, table, terminal } from '/assets/parts.js';

const KINDS = [['earliest', 'To the beginning'], ['latest', 'To the end'], ['time', 'To a time'], ['offset', 'To an offset'], ['shift', 'By a number of records']];

export function reset(data, place) {
  const topics = [...new Set(data.positions.map((position) => position.topic))];
  const topic = el('select', null, el('option', { value: '' }, 'All topics of the group'), topics.map((name) => el('option', { value: name }, name)));
  const kind = el('select', null, KINDS.map(([value, label]) => el('option', { value }, label)));
  const number = el('input', { type: 'number' });
  const date = el('input', { type: 'datetime-local', step: 1 });
  const numbered = field('Number', number);
  const dated = field('Time', date);
  const adapt = () => { numbered.hidden = !['offset', 'shift'].includes(kind.value); dated.hidden = kind.value !== 'time'; };
  kind.addEventListener('change', adapt);
  adapt();
  const result = el('div', { 'aria-live': 'polite' });
  const preview = async (event) => {
    event.preventDefault();
    const wish = { topic: topic.value === '' ? null : topic.value, to: kind.value };
    if (!numbered.hidden) wish.value = Number(number.value);
    if (!dated.hidden) wish.value = new Date(date.value).getTime();
    await shown(result, () => post(address('groups', data.id, 'reset', 'preview'), wish), (plan) => drawn(plan, data.id, result, place));
  };
  return el('details', { class: 'panel' }, el('summary', null, 'Reset offsets'),
    el('form', { class: 'row', onsubmit: preview }, field('Topic', topic), field('Reset', kind), numbered, dated, el('button', { class: 'main' }, 'Show what would change')), result);
}

async function shown(holder, ask, draw) {
  try {
    holder.replaceChildren(...[draw(await ask())].flat().filter(Boolean));
  } catch (failure) {
    holder.replaceChildren(notice('bad', text(failure.message)));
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

function drawn(plan, id, result, place) {
  const changes = plan.steps.filter((step) => step.from !== step.to);
  const apply = () => shown(result, () => post(address('groups', id, 'reset'), changes), (done) => {
    place.reload();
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
