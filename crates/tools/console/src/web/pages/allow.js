// The form that creates ACLs: presets for producers and consumers, or a custom ACL.

import { el, text } from '/assets/dom.js';
import { change } from '/assets/change.js';
import { field } from '/assets/parts.js';
import { plural } from '/assets/format.js';

const KINDS = [['write', 'write to a topic'], ['read', 'read a topic with a consumer group'], ['one', 'something else']];

const options = (pairs) => pairs.map(([value, label]) => el('option', { value }, label));
const words = (list) => options(list.map((word) => [word, word]));

export function allow(data, route) {
  const user = el('input', { id: 'principal', required: true, placeholder: 'alice', autocomplete: 'off' });
  const what = el('select', { id: 'what' }, options(KINDS));
  const may = el('select', null, options([['yes', 'allow'], ['no', 'deny']]));
  const kind = el('select', null, words(data.operations.map((row) => row.kind)));
  const operation = el('select');
  const name = el('input', { id: 'name', required: true });
  const prefix = el('input', { type: 'checkbox' });
  const group = el('input', { id: 'group' });
  const host = el('input', { placeholder: 'anywhere' });
  const [isOne, isRead] = [() => what.value === 'one', () => what.value === 'read'];
  const fields = {
    may: field('Permission', may), kind: field('Resource type', kind), operation: field('Operation', operation),
    name: field('Name', name, '* for all'), group: field('Group', group, '* for all'), host: field('Host', host),
  };
  const adapt = () => {
    for (const part of ['may', 'kind', 'operation', 'host']) fields[part].hidden = !isOne();
    fields.group.hidden = !isRead();
    group.required = isRead();
    const hasName = !isOne() || kind.value !== 'cluster';
    fields.name.hidden = !hasName;
    name.required = hasName;
    fields.name.firstChild.textContent = isOne() ? 'Name' : 'Topic';
  };
  const offer = () => operation.replaceChildren(...words(data.operations.find((row) => row.kind === kind.value).operations));
  what.addEventListener('change', adapt);
  kind.addEventListener('change', () => { offer(); adapt(); });
  offer();
  adapt();
  const rules = () => {
    const principal = user.value.includes(':') ? user.value : `User:${user.value}`;
    const rule = (operation, more) => ({ principal, may: true, kind: 'topic', name: name.value, is_prefix: prefix.checked, operation, ...more });
    if (isOne()) return [rule(operation.value, { may: may.value === 'yes', kind: kind.value, host: host.value || '*', ...(kind.value === 'cluster' && { name: '', is_prefix: false }) })];
    if (isRead()) return [rule('read'), rule('describe'), rule('read', { kind: 'group', name: group.value, is_prefix: false })];
    return [rule('write'), rule('describe'), rule('create')];
  };
  return change({
    title: 'Create ACLs', label: 'Create', path: '/acls', request: rules, open: data.acls.length === 0,
    fields: [field('User', user, '* for all users; or Group:NAME, Role:NAME'), field('Purpose', what), fields.may, fields.operation, fields.kind, fields.name, fields.group, fields.host,
      el('label', { class: 'check' }, prefix, ' treat the name as a prefix')],
    done(response) {
      route.reload();
      return ['Created: ', plural(response.created, 'ACL'), ' for ', text(user.value), '.'];
    },
  });
}
