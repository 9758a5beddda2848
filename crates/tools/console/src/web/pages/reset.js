// Resets a group's offsets: previews the changes, then applies exactly those.

import { address, el, text } from '/assets/dom.js';
import { count, plural } from '/assets/format.js';
import { field, gapList, notice, table, terminal, timeField } from '/assets/parts.js';
import { Submission } from '/assets/submission.js';

const KINDS = [['earliest', 'To the beginning'], ['latest', 'To the end'], ['time', 'To a time'], ['offset', 'To an offset'], ['shift', 'By a number of records']];

export class ResetForm {
  #topic = el('select', { onchange: () => { this.#partition.value = ''; this.#showFields(); } }, el('option', { value: '' }, 'All topics of the group'));
  #partition = el('input', { type: 'number', min: 0, placeholder: 'all' });
  #kind = el('select', { onchange: () => this.#showFields() }, KINDS.map(([value, label]) => el('option', { value }, label)));
  #number = el('input', { type: 'number' });
  #date = el('input', { type: 'datetime-local', step: 1 });
  #fields = { partition: field('Partition', this.#partition), number: field('Number', this.#number), date: timeField(this.#date) };
  #submission;

  /** @param {{ id: string }} group @param {{ reload: () => void }} route */
  constructor({ id }, route) {
    const path = address('groups', id, 'reset');
    const preview = (/** @type {Event} */ event) => {
      event.preventDefault();
      this.#submission.preview(path, this.#request(), (plan) => renderPlan(plan, path, this.#submission, route));
    };
    const { partition, number, date } = this.#fields;
    const form = el('form', { class: 'row', onsubmit: preview }, field('Topic', this.#topic), partition, field('Reset', this.#kind), number, date, el('button', { class: 'main' }, 'Show what would change'));
    this.#submission = new Submission(form);
    this.node = el('details', { class: 'panel writes' }, el('summary', null, 'Reset offsets'), form, this.#submission.feedback);
    this.#showFields();
  }

  /** Adds the topics of these partitions to the choice. @param {{ topic: string }[]} partitions */
  offer(partitions) {
    const known = new Set([...this.#topic.options].map((option) => option.value));
    const added = [...new Set(partitions.map((row) => row.topic))].filter((name) => !known.has(name));
    this.#topic.append(...added.map((name) => el('option', { value: name }, name)));
  }

  /** Opens the form for one partition. The operator names the offset. @param {{ topic: string, partition: number }} row */
  select({ topic, partition }) {
    this.#topic.value = topic;
    this.#partition.value = partition;
    this.#kind.value = 'offset';
    this.#number.value = '';
    this.#submission.edited();
    this.#showFields();
    this.node.open = true;
    this.#number.focus();
  }

  #showFields() {
    this.#fields.partition.hidden = this.#topic.value === '';
    this.#fields.number.hidden = !['offset', 'shift'].includes(this.#kind.value);
    this.#fields.date.hidden = this.#kind.value !== 'time';
    // An empty number would pass for offset 0.
    this.#number.required = !this.#fields.number.hidden;
    this.#date.required = !this.#fields.date.hidden;
  }

  #request() {
    const { partition, number, date } = this.#fields;
    return {
      topic: this.#topic.value || null,
      to: this.#kind.value,
      ...(!partition.hidden && this.#partition.value !== '' && { partition: Number(this.#partition.value) }),
      ...(!number.hidden && { value: Number(this.#number.value) }),
      ...(!date.hidden && { value: new Date(this.#date.value).getTime() }),
    };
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

function renderPlan(plan, path, submission, route) {
  const changes = plan.steps.filter((step) => step.from !== step.to);
  const apply = () => submission.apply(path, changes, (done) => {
    route.reload();
    return done.done
      ? notice('good', `${plural(changes.length, 'offset')} changed.`)
      : notice('bad', 'Some offsets were not changed.', gapList(done.missing));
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
