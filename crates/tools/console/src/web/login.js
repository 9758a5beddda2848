// The login page.

import { get, post } from '/assets/api.js';
import { el, text } from '/assets/dom.js';
import { field, notice } from '/assets/parts.js';

/**
 * Returns the ways to log in that the broker offers.
 * @param {() => void} done Called after a login with a password. A sign-on loads the page again instead.
 */
export async function loginControls(done) {
  const methods = await get('/login').catch(() => ({ password: true, signOn: null }));
  // Only a click starts a sign-on, so that a user who has logged out stays logged out.
  const signOn = () => location.assign(`${methods.signOn}?return=${encodeURIComponent(location.pathname + location.search)}`);
  return el('div', { id: 'login' },
    methods.signOn && el('p', null, el('button', { id: 'sign-on', type: 'button', class: 'main', onclick: signOn }, 'Sign in with your company account')),
    methods.password && passwordForm(done));
}

/** @param {() => void} done */
function passwordForm(done) {
  const user = el('input', { name: 'user', autocomplete: 'username', required: true });
  const password = el('input', { name: 'password', type: 'password', autocomplete: 'current-password', required: true });
  const feedback = el('div');
  const button = el('button', { class: 'main' }, 'Log in');
  const submit = async (event) => {
    event.preventDefault();
    button.disabled = true;
    feedback.replaceChildren(el('p', { class: 'quiet', role: 'status' }, 'Logging in…'));
    try {
      await post('/login', { user: user.value, password: password.value });
      done();
    } catch (failure) {
      feedback.replaceChildren(notice('bad', text(failure.message)));
      button.disabled = false;
      password.select();
    }
  };
  return el('form', { class: 'narrow', onsubmit: submit },
    el('p', null, 'Use the same SASL user name and password as your Kafka clients. The ACLs of that user decide what you can see and do here.'),
    field('User', user), field('Password', password), feedback, button);
}
