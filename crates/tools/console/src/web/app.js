// Routes the URL to a page, renders it and refreshes it periodically.

import { get, login, post } from '/assets/api.js';
import { el, text, updateChildren } from '/assets/dom.js';
import { clock } from '/assets/format.js';
import { loginControls } from '/assets/login.js';
import { gaps, notice, terminal } from '/assets/parts.js';
import { showRetention } from '/assets/retention.js';
import { moves } from '/assets/changes/moves.js';
import { manage } from '/assets/changes/topic.js';
import { deletedTopics } from '/assets/changes/undelete.js';
import { acls, users } from '/assets/pages/access.js';
import { broker, brokers, logDirs, quorum } from '/assets/pages/brokers.js';
import { topicCharts } from '/assets/pages/charts.js';
import { clients, topicClients } from '/assets/pages/clients.js';
import { group, groups } from '/assets/pages/groups.js';
import { message, messages } from '/assets/pages/messages.js';
import { mirrors } from '/assets/pages/mirrors.js';
import { tables } from '/assets/pages/tables.js';
import { overview } from '/assets/pages/overview.js';
import { produce } from '/assets/pages/produce.js';
import { schemaById, subject, subjects, topicSchemas } from '/assets/pages/schemas.js';
import { failedJobs, shareGroups } from '/assets/pages/share.js';
import { teams } from '/assets/pages/teams.js';
import { topic, topicConfigs, topicGroups, topics } from '/assets/pages/topics.js';
import { transactions } from '/assets/pages/transactions.js';

// A page has title(route), api(route) (the path of its JSON), every (refresh interval in seconds) and draw(data, route).
// If it has `writes`, it only makes changes, and a read-only console shows a notice instead.
/** @type {[string, any][]} */
const PAGES = [
  ['', overview],
  ['topics', topics],
  ['topics/*', topic],
  ['topics/*/messages', messages],
  ['topics/*/messages/*/*', message],
  ['topics/*/charts', topicCharts],
  ['topics/*/clients', topicClients],
  ['topics/*/groups', topicGroups],
  ['topics/*/configs', topicConfigs],
  ['topics/*/produce', produce],
  ['topics/*/schemas', topicSchemas],
  ['topics/*/manage', manage],
  ['deleted-topics', deletedTopics],
  ['moves', moves],
  ['schemas', subjects],
  ['schemas/*', subject],
  ['schema-ids/*', schemaById],
  ['groups', groups],
  ['groups/*', group],
  ['share-groups', shareGroups],
  ['share-groups/*', failedJobs],
  ['clients', clients],
  ['transactions', transactions],
  ['brokers', brokers],
  ['brokers/*', broker],
  ['log-dirs', logDirs],
  ['quorum', quorum],
  ['mirrors', mirrors],
  ['tables', tables],
  ['acls', acls],
  ['teams', teams],
  ['users', users],
];

/** @type {[string | null, string[][]][]} */
const NAVIGATION = [
  [null, [['/', 'Overview'], ['/topics', 'Topics'], ['/schemas', 'Schemas'], ['/tables', 'Tables'], ['/groups', 'Groups'], ['/share-groups', 'Share groups'], ['/transactions', 'Transactions'], ['/clients', 'Clients']]],
  ['Cluster', [['/brokers', 'Brokers'], ['/log-dirs', 'Log directories'], ['/moves', 'Partition moves'], ['/quorum', 'Quorum'], ['/mirrors', 'Mirrors']]],
  ['Access', [['/acls', 'ACLs'], ['/teams', 'Roles and tenants'], ['/users', 'Users and quotas']]],
];

/** A refresh that takes longer than this leaves the page out of date. */
const SLOW_MS = 20000;

const main = document.getElementById('main');
const nav = document.getElementById('nav');
const menu = document.getElementById('menu');

// Incremented on every navigation, so that late responses for an earlier page are dropped.
let visit = 0;
let timer = 0;
let route = null;
let renderedJson = '';
/** The name of the user for whom the page was drawn, if a login is required. @type {string | null} */
let user = null;
let isLoggingIn = false;
let isComposing = false;

function matchRoute(path) {
  const parts = path.split('/').filter(Boolean).map(decodeURIComponent);
  for (const [pattern, page] of PAGES) {
    const segments = pattern.split('/').filter(Boolean);
    if (segments.length === parts.length && segments.every((part, index) => part === '*' || part === parts[index])) return { page, parts };
  }
  return null;
}

/** Stops everything that belongs to the page on display. */
function leave() {
  visit += 1;
  clearTimeout(timer);
  isComposing = false;
  route?.leave?.();
  for (const dialog of document.querySelectorAll('dialog')) dialog.close();
}

async function show() {
  leave();
  isLoggingIn = false;
  const visitId = visit;
  const match = matchRoute(location.pathname);
  markNavigation();
  if (!match) {
    route = null;
    main.replaceChildren(el('h1', null, 'Not found'), notice('warning', 'There is no such page.'));
    return;
  }
  route = { ...match, query: new URLSearchParams(location.search), keep: {}, leave: null, go, reload, logIn };
  const title = match.page.title(route);
  document.title = `${title} · Ottla`;
  main.replaceChildren(el('h1', null, text(title)), el('p', { class: 'quiet', role: 'status' }, 'Loading…'));
  await refresh(visitId, true);
  if (visitId === visit) main.focus({ preventScroll: true });
}

/** Draws the page again after a change. A refresh that began before the change is dropped. */
function reload() {
  return isLoggingIn ? null : refresh(++visit, true);
}

async function refresh(visitId, isFirst) {
  clearTimeout(timer);
  const { page } = route;
  const path = page.api(route);
  const slow = setTimeout(() => visitId === visit && !isFirst && showStaleNotice('warning', 'The broker is slow to respond.'), SLOW_MS);
  let data;
  try {
    data = await get(path).finally(() => clearTimeout(slow));
  } catch (failure) {
    if (visitId !== visit) return;
    if (isFirst) main.replaceChildren(...head(), notice('bad', text(failure.message)), retryButton());
    else showStaleNotice('bad', text(failure.message), ' Retrying automatically.');
    if (page.every) timer = setTimeout(() => refresh(visitId, isFirst), page.every * 1000);
    return;
  }
  if (visitId !== visit) return;
  const now = JSON.stringify(data);
  if (isFirst || now !== renderedJson && !isBusy()) {
    renderedJson = now;
    draw(data, path);
  }
  if (now === renderedJson) {
    document.getElementById('as-of')?.replaceChildren(`As of ${clock(Date.now())}`);
    document.getElementById('stale')?.remove();
  } else {
    showStaleNotice('warning', 'It is not updated while text is selected.');
  }
  if (route.keep.retention) showRetention(route.keep.retention, route.parts[1]);
  if (page.every) timer = setTimeout(() => (document.hidden ? refreshWhenVisible(visitId) : refresh(visitId, false)), page.every * 1000);
}

// Pauses polling while the tab is hidden.
function refreshWhenVisible(visitId) {
  document.addEventListener('visibilitychange', () => visitId === visit && refresh(visitId, false), { once: true });
}

function head() {
  const isTopic = route.parts[0] === 'topics' && route.parts.length > 1;
  const retention = isTopic && (route.keep.retention ??= el('p', { class: 'retention' }));
  return [el('h1', null, text(route.page.title(route))), retention, route.page.tabs?.(route)].filter(Boolean);
}

function draw(data, path) {
  const restoreFocus = saveFocus();
  const drawn = [route.page.draw(data, route)].flat().filter(Boolean);
  const content = route.page.writes
    ? [el('div', { class: 'writes' }, drawn), el('div', { class: 'if-read-only' }, notice('warning', 'This page only makes changes, and the console is read-only. Use the ottla command instead.'))]
    : drawn;
  updateChildren(main, [...head(), !route.page.tellsGaps && gaps(data.missing), ...content, footer(data.command, path)].filter(Boolean));
  restoreFocus();
}

// The notice floats, so that the page does not move under the pointer.
function showStaleNotice(kind, ...reason) {
  const feedback = notice(kind, el('strong', null, 'This page is out of date. '), reason);
  feedback.id = 'stale';
  const shown = document.getElementById('stale');
  if (shown?.isEqualNode(feedback)) return;
  shown?.remove();
  main.append(feedback);
}

function retryButton() {
  return el('button', { type: 'button', onclick: reload }, 'Try again');
}

// Shows the equivalent command and a link to the page's JSON.
function footer(command, path) {
  return el('footer', null,
    command && terminal(command),
    el('p', { class: 'quiet' }, el('span', { id: 'as-of' }), ' · ', el('a', { href: '/api' + path, 'data-plain': true }, 'This page as JSON')));
}

// Returns whether text is selected, by the user or by an input method. Drawing the page again would lose it.
function isBusy() {
  const selection = getSelection();
  return isComposing || !selection.isCollapsed && main.contains(selection.anchorNode);
}

// Returns a function that restores the keyboard focus and the cursor after the page is rendered again.
function saveFocus() {
  const active = /** @type {HTMLInputElement} */ (document.activeElement);
  const alike = () => [...main.getElementsByTagName(active.tagName)]
    .filter((other) => other.textContent === active.textContent && other.ariaLabel === active.ariaLabel);
  const index = alike().indexOf(active);
  const { selectionStart, selectionEnd, selectionDirection } = active;
  return () => {
    const successor = /** @type {HTMLInputElement | undefined} */ (alike()[index]);
    if (!successor || document.activeElement === active) return;
    successor.focus({ preventScroll: true });
    if (typeof selectionStart === 'number' && successor.type === active.type) successor.setSelectionRange(selectionStart, selectionEnd, selectionDirection);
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

/**
 * Replaces the page with the login. The same user then finds the page's forms as they were.
 * @param {string | null} reason
 */
async function logIn(reason) {
  if (isLoggingIn) return;
  leave();
  isLoggingIn = true;
  const visitId = visit;
  const previous = user;
  const controls = await loginControls(async () => {
    await showSession();
    if (user !== previous || !route) return show();
    isLoggingIn = false;
    document.title = `${route.page.title(route)} · Ottla`;
    return reload();
  });
  if (visitId !== visit) return;
  document.title = 'Log in · Ottla';
  document.getElementById('who').replaceChildren();
  main.replaceChildren(el('h1', null, 'Log in'), reason ? notice('warning', reason) : '', controls);
  controls.querySelector('input, button').focus();
}

async function showSession() {
  const session = await get('/session').catch(() => null);
  user = session?.user ?? null;
  const logOut = async () => { await post('/logout', {}); location.assign('/'); };
  document.getElementById('cluster').replaceChildren(...[['Cluster', session?.cluster_id], ['Broker', session?.broker], ['Version', session?.version]]
    .filter(([, value]) => value).map(([label, value]) => el('span', { 'data-label': label }, `${label} `, el('b', null, text(value)))));
  document.body.classList.toggle('read-only', Boolean(session?.readOnly));
  document.getElementById('who').replaceChildren(...(session?.user ? [text(session.user), ' ', el('button', { type: 'button', onclick: logOut }, 'Log out')].flat() : []));
}

nav.append(...NAVIGATION.flatMap(([title, entries]) => [
  title && el('h2', null, title),
  el('ul', null, entries.map(([path, label]) => el('li', null, el('a', { href: path }, label)))),
]).filter(Boolean));

menu.addEventListener('click', () => {
  menu.setAttribute('aria-expanded', String(menu.getAttribute('aria-expanded') !== 'true'));
});

document.addEventListener('click', (event) => {
  /** @type {HTMLAnchorElement | null} */
  const anchor = event.target instanceof Element ? event.target.closest('a[href^="/"]') : null;
  if (!anchor || anchor.dataset.plain !== undefined || event.defaultPrevented || event.button || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
  event.preventDefault();
  go(anchor.getAttribute('href'));
});

main.addEventListener('compositionstart', () => { isComposing = true; });
main.addEventListener('compositionend', () => { isComposing = false; });
login.addEventListener('required', () => logIn(user && 'Your session has ended: it expired, your password changed, or its broker restarted.'));
addEventListener('popstate', show);
showSession();
show();
