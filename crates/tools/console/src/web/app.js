// Draws the page that the address names, and keeps it fresh.

import { Failure, get, post } from '/assets/api.js';
import { el, text } from '/assets/dom.js';
import { clock } from '/assets/format.js';
import { field, gaps, notice, terminal } from '/assets/parts.js';
import { acls, users } from '/assets/pages/access.js';
import { broker, brokers, logDirs, quorum } from '/assets/pages/brokers.js';
import { group, groups } from '/assets/pages/groups.js';
import { message, messages } from '/assets/pages/messages.js';
import { overview } from '/assets/pages/overview.js';
import { produce } from '/assets/pages/produce.js';
import { shareGroups } from '/assets/pages/share.js';
import { topic, topicConfigs, topicGroups, topics } from '/assets/pages/topics.js';
import { transactions } from '/assets/pages/transactions.js';

// A page: title(place), api(place) where its JSON is, every: seconds between looks, draw(data, place).
const PAGES = [
  ['', overview],
  ['topics', topics],
  ['topics/*', topic],
  ['topics/*/messages', messages],
  ['topics/*/messages/*/*', message],
  ['topics/*/groups', topicGroups],
  ['topics/*/configs', topicConfigs],
  ['topics/*/produce', produce],
  ['groups', groups],
  ['groups/*', group],
  ['share-groups', shareGroups],
  ['transactions', transactions],
  ['brokers', brokers],
  ['brokers/*', broker],
  ['log-dirs', logDirs],
  ['quorum', quorum],
  ['acls', acls],
  ['users', users],
];

const NAVIGATION = [
  [null, [['/', 'Overview'], ['/topics', 'Topics'], ['/groups', 'Groups'], ['/share-groups', 'Share groups'], ['/transactions', 'Transactions']]],
  ['Cluster', [['/brokers', 'Brokers'], ['/log-dirs', 'Log directories'], ['/quorum', 'Quorum']]],
  ['Access', [['/acls', 'ACLs'], ['/users', 'Users and quotas']]],
];

const main = document.getElementById('main');
const nav = document.getElementById('nav');
const menu = document.getElementById('menu');

// Changes with every visit of a page, so that late answers for another one are dropped.
let visit = 0;
let timer = 0;
let place = null;
let drawn = '';

function found(path) {
  const parts = path.split('/').filter(Boolean).map(decodeURIComponent);
  for (const [pattern, page] of PAGES) {
    const wanted = pattern.split('/').filter(Boolean);
    if (wanted.length === parts.length && wanted.every((part, index) => part === '*' || part === parts[index])) return { page, parts };
  }
  return null;
}

async function show() {
  place?.leave?.();
  clearTimeout(timer);
  const mine = ++visit;
  const match = found(location.pathname);
  markNavigation();
  if (!match) {
    main.replaceChildren(el('h1', null, 'Not found'), notice('warning', 'There is no such page.'));
    return;
  }
  place = { ...match, query: new URLSearchParams(location.search), keep: {}, leave: null, go, reload: () => look(visit, true) };
  const title = match.page.title(place);
  document.title = `${title} · Ottla`;
  main.replaceChildren(el('h1', null, text(title)), el('p', { class: 'quiet', role: 'status' }, 'Loading…'));
  await look(mine, true);
  if (mine === visit) main.focus({ preventScroll: true });
}

async function look(mine, isFirst) {
  clearTimeout(timer);
  const { page } = place;
  const path = page.api(place);
  let data;
  try {
    data = await get(path);
  } catch (failure) {
    if (mine !== visit) return;
    if (failure.status === 401) return logIn();
    if (isFirst) main.replaceChildren(...head(), notice('bad', text(failure.message)), again());
    else stale(failure);
    if (page.every) timer = setTimeout(() => look(mine, isFirst), page.every * 1000);
    return;
  }
  if (mine !== visit) return;
  const now = JSON.stringify(data);
  if (isFirst || now !== drawn && !isBusy()) {
    drawn = now;
    draw(data, path);
  }
  document.getElementById('as-of')?.replaceChildren(`As of ${clock(Date.now())}`);
  document.getElementById('stale')?.remove();
  if (page.every) timer = setTimeout(() => (document.hidden ? wait(mine) : look(mine, false)), page.every * 1000);
}

// Nobody looks: the brokers are not asked.
function wait(mine) {
  document.addEventListener('visibilitychange', () => mine === visit && look(mine, false), { once: true });
}

function head() {
  return [el('h1', null, text(place.page.title(place))), place.page.tabs?.(place)].filter(Boolean);
}

function draw(data, path) {
  const focused = focus();
  main.replaceChildren(...[...head(), !place.page.tellsGaps && gaps(data.missing), ...[place.page.draw(data, place)].flat().filter(Boolean), foot(data.command, path)].filter(Boolean));
  focused();
}

function stale(failure) {
  if (document.getElementById('stale')) return;
  const said = notice('bad', el('strong', null, 'This page is out of date. '), text(failure.message), ' Retrying automatically.');
  said.id = 'stale';
  main.querySelector('h1')?.after(said);
}

function again() {
  return el('button', { type: 'button', onclick: () => look(visit, true) }, 'Try again');
}

// The same for a terminal and for programs.
function foot(command, path) {
  return el('footer', null,
    command && terminal(command),
    el('p', { class: 'quiet' }, el('span', { id: 'as-of' }), ' · ', el('a', { href: '/api' + path, 'data-plain': true }, 'This page as JSON')));
}

// Somebody is typing, or marking text: the page stays as it is for now.
function isBusy() {
  const active = document.activeElement;
  const types = main.contains(active) && active.matches('input:not([type=checkbox]), textarea, select');
  const marks = getSelection();
  return types || !marks.isCollapsed && main.contains(marks.anchorNode);
}

// The keyboard stays where it was when a page is drawn anew.
function focus() {
  const able = () => [...main.querySelectorAll('a, button, summary, input, select')];
  const index = able().indexOf(document.activeElement);
  const said = document.activeElement?.textContent;
  return () => {
    const same = index >= 0 && able()[index];
    if (same && same.textContent === said) same.focus({ preventScroll: true });
  };
}

function go(path) {
  history.pushState(null, '', path);
  scrollTo(0, 0);
  show();
}

function markNavigation() {
  menu.setAttribute('aria-expanded', 'false');
  const top = '/' + (location.pathname.split('/')[1] ?? '');
  for (const entry of nav.querySelectorAll('a')) {
    if (entry.getAttribute('href') === top) entry.setAttribute('aria-current', 'page');
    else entry.removeAttribute('aria-current');
  }
}

function logIn() {
  const user = el('input', { name: 'user', autocomplete: 'username', required: true });
  const password = el('input', { name: 'password', type: 'password', autocomplete: 'current-password', required: true });
  const said = el('div');
  const submit = async (event) => {
    event.preventDefault();
    said.replaceChildren(el('p', { class: 'quiet', role: 'status' }, 'Logging in…'));
    try {
      await post('/login', { user: user.value, password: password.value });
      await who();
      show();
    } catch (failure) {
      said.replaceChildren(notice('bad', text(failure.message)));
      password.select();
    }
  };
  document.title = 'Log in · Ottla';
  main.replaceChildren(el('h1', null, 'Log in'), el('form', { class: 'narrow', onsubmit: submit },
    el('p', null, 'Use the same SASL user name and password as your Kafka clients. The ACLs of that user decide what you can see and do here.'),
    field('User', user), field('Password', password), said, el('button', { class: 'main' }, 'Log in')));
  user.focus();
}

async function who() {
  const session = await get('/session').catch((failure) => (failure instanceof Failure ? null : Promise.reject(failure)));
  const out = async () => { await post('/logout', {}); location.assign('/'); };
  document.getElementById('who').replaceChildren(...(session?.user ? [text(session.user), ' ', el('button', { type: 'button', onclick: out }, 'Log out')].flat() : []));
}

nav.append(...NAVIGATION.flatMap(([title, entries]) => [
  title && el('h2', null, title),
  el('ul', null, entries.map(([path, label]) => el('li', null, el('a', { href: path }, label)))),
]).filter(Boolean));

menu.addEventListener('click', () => {
  menu.setAttribute('aria-expanded', String(menu.getAttribute('aria-expanded') !== 'true'));
});

document.addEventListener('click', (event) => {
  const anchor = event.target.closest?.('a[href^="/"]');
  if (!anchor || anchor.dataset.plain !== undefined || event.defaultPrevented || event.button || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
  event.preventDefault();
  go(anchor.getAttribute('href'));
});

addEventListener('popstate', show);
who();
show();
