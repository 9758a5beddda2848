// The forms that create a user, change a password and set a quota.

import { el, text } from '/assets/dom.js';
import { change } from '/assets/change.js';
import { size } from '/assets/format.js';
import { field } from '/assets/parts.js';

const options = (pairs) => pairs.map(([value, label]) => el('option', { value }, label));

export function newUser(mechanisms, route) {
  const name = el('input', { id: 'user', required: true, autocomplete: 'off' });
  const secret = passwordInput('password');
  const mechanism = el('select', { id: 'mechanism' }, options(mechanisms.map((known) => [known, known])));
  return change({
    title: 'Create a user', label: 'Create', path: '/users',
    fields: [field('User', name), field('Password', secret), field('Mechanism', mechanism)],
    // The command prompts for the password, so the preview omits it.
    request: (isPreview) => ({ name: name.value, mechanism: mechanism.value, ...(isPreview ? {} : { password: secret.value }) }),
    done(response) {
      secret.value = '';
      route.reload();
      return [text(response.name), ` has a password for ${response.mechanism}.`];
    },
  });
}

export function password(route) {
  const name = el('input', { id: 'password-user', required: true, autocomplete: 'off' });
  const secret = passwordInput('new-password');
  return change({
    title: 'Change a password', label: 'Change', path: '/passwords',
    fields: [field('User', name), field('New password', secret)],
    request: (isPreview) => ({ name: name.value, ...(isPreview ? {} : { password: secret.value }) }),
    done(response) {
      secret.value = '';
      if (response.ends_session) route.logIn('Your password was changed. Log in with the new one.');
      else route.reload();
      return [text(response.name), ` has a new password for ${response.mechanism}. Open connections are kept.`];
    },
  });
}

const passwordInput = (id) => el('input', { id, type: 'password', required: true, autocomplete: 'new-password' });

// A name is required, so that a forgotten one cannot set the default, which limits everyone.
function entityPart(id, label) {
  const name = el('input', { id, required: true });
  const isDefault = el('input', { id: `${id}-default`, type: 'checkbox', onchange: () => part.show(true) });
  const elements = [field(label, name), el('label', { class: 'check' }, isDefault, ` the default for every ${label.toLowerCase()}`)];
  const part = {
    elements,
    name: () => (isDefault.checked ? null : name.value),
    show(isShown) {
      for (const element of elements) element.hidden = !isShown;
      name.disabled = !isShown || isDefault.checked;
    },
  };
  return part;
}

const ENTITY_TYPES = [['user', 'a user'], ['client-id', 'a client id'], ['both', 'a client id of a user'], ['ip', 'an IP address']];
const LIMITS = [
  ['producer_byte_rate', 'bytes written per second'], ['consumer_byte_rate', 'bytes read per second'],
  ['request_percentage', "percent of a thread's time"], ['controller_mutation_rate', 'partition mutations per second'],
];
const IP_LIMITS = [['connection_creation_rate', 'new connections per second']];

export function quota(route) {
  const whose = el('select', { id: 'whose' }, options(ENTITY_TYPES));
  const entity = { user: entityPart('quota-user', 'User'), 'client-id': entityPart('quota-client', 'Client id'), ip: entityPart('quota-address', 'Address') };
  const key = el('select', { id: 'limit' });
  const value = el('input', { id: 'value', type: 'number', min: 0, step: 'any', required: true });
  const hint = el('small');
  const tell = () => { hint.textContent = key.value.endsWith('byte_rate') && value.value !== '' ? size(Number(value.value)) : ''; };
  const parts = () => (whose.value === 'both' ? ['user', 'client-id'] : [whose.value]);
  const adapt = () => {
    for (const [type, part] of Object.entries(entity)) part.show(parts().includes(type));
    key.replaceChildren(...options(whose.value === 'ip' ? IP_LIMITS : LIMITS));
    tell();
  };
  whose.addEventListener('change', adapt);
  key.addEventListener('change', tell);
  value.addEventListener('input', tell);
  adapt();
  return change({
    title: 'Set a quota', label: 'Set', path: '/quotas',
    fields: [field('Applies to', whose), ...Object.values(entity).flatMap((part) => part.elements), field('Limit', value, hint), field('Unit', key)],
    request: () => ({ for: parts().map((type) => ({ type, name: entity[type].name() })), limits: { [key.value]: value.value === '' ? null : Number(value.value) } }),
    done() {
      route.reload();
      return 'The quota is now in effect.';
    },
  });
}
