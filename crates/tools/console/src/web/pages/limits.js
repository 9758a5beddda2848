// The forms that set a user's password and a quota.

import { el, text } from '/assets/dom.js';
import { change } from '/assets/change.js';
import { size } from '/assets/format.js';
import { field } from '/assets/parts.js';

const options = (pairs) => pairs.map(([value, label]) => el('option', { value }, label));

export function password(route) {
  const name = el('input', { id: 'user', required: true, autocomplete: 'off' });
  const secret = el('input', { id: 'password', type: 'password', required: true, autocomplete: 'new-password' });
  const mechanism = el('select', null, options([['SCRAM-SHA-512', 'SCRAM-SHA-512'], ['SCRAM-SHA-256', 'SCRAM-SHA-256']]));
  return change({
    title: 'Create a user, or set a password', label: 'Set password', path: '/users',
    fields: [field('User', name), field('Password', secret), field('Mechanism', mechanism)],
    // The command prompts for the password, so the preview omits it.
    request: (isPreview) => ({ name: name.value, mechanism: mechanism.value, ...(isPreview ? {} : { password: secret.value }) }),
    done(response) {
      secret.value = '';
      route.reload();
      return [text(response.name), ` can now authenticate with ${response.mechanism}.`];
    },
  });
}

const ENTITY_TYPES = [['user', 'a user'], ['client-id', 'a client id'], ['both', 'a client id of a user'], ['ip', 'an IP address']];
const LIMITS = [
  ['producer_byte_rate', 'bytes written per second'], ['consumer_byte_rate', 'bytes read per second'],
  ['request_percentage', "percent of a thread's time"], ['controller_mutation_rate', 'partition mutations per second'],
];
const IP_LIMITS = [['connection_creation_rate', 'new connections per second']];

export function quota(route) {
  const whose = el('select', { id: 'whose' }, options(ENTITY_TYPES));
  const [user, client, address] = ['quota-user', 'quota-client', 'quota-address'].map((id) => el('input', { id, placeholder: 'empty for the default' }));
  const fields = { user: field('User', user), 'client-id': field('Client id', client), ip: field('Address', address) };
  const key = el('select', { id: 'limit' });
  const value = el('input', { id: 'value', type: 'number', min: 0, step: 'any', required: true });
  const hint = el('small');
  const tell = () => { hint.textContent = key.value.endsWith('byte_rate') && value.value !== '' ? size(Number(value.value)) : ''; };
  const parts = () => (whose.value === 'both' ? ['user', 'client-id'] : [whose.value]);
  const adapt = () => {
    for (const [part, shown] of Object.entries(fields)) shown.hidden = !parts().includes(part);
    key.replaceChildren(...options(whose.value === 'ip' ? IP_LIMITS : LIMITS));
    tell();
  };
  whose.addEventListener('change', adapt);
  key.addEventListener('change', tell);
  value.addEventListener('input', tell);
  adapt();
  const inputs = { user, 'client-id': client, ip: address };
  return change({
    title: 'Set a quota', label: 'Set', path: '/quotas',
    fields: [field('Applies to', whose), ...Object.values(fields), field('Limit', value, hint), field('Unit', key)],
    request: () => ({ for: parts().map((type) => ({ type, name: inputs[type].value || null })), limits: { [key.value]: value.value === '' ? null : Number(value.value) } }),
    done() {
      route.reload();
      return 'The quota is now in effect.';
    },
  });
}
