// Renders long texts and lists a part at a time, so that the page stays responsive.

import { el, text } from '/assets/dom.js';
import { count } from '/assets/format.js';

const CHARACTERS_AT_ONCE = 20000;

/**
 * Returns the first `first` characters of a text, and a button for more if there are more.
 * @param {string} value
 * @param {number} first
 */
export function longText(value, first = CHARACTERS_AT_ONCE) {
  if (value.length <= first) return text(value);
  let at = 0;
  const show = (/** @type {number} */ length) => {
    let end = Math.min(at + length, value.length);
    // Keep a surrogate pair together.
    if ((value.codePointAt(end - 1) ?? 0) > 0xffff) end += 1;
    button.before(el('span', null, text(value.slice(at, end))));
    at = end;
    button.textContent = `Show more (${count(value.length - at)} characters left)`;
    if (at === value.length) button.remove();
  };
  const button = el('button', { type: 'button', class: 'more', onclick: () => show(CHARACTERS_AT_ONCE) });
  const container = el('span', null, button);
  show(first);
  return container;
}

/**
 * Appends the first `step` items to `container`, and returns a button that appends the next ones.
 * @template T
 * @param {HTMLElement} container
 * @param {T[]} items
 * @param {number} step
 * @param {(item: T, index: number) => Node | Node[]} render
 */
export function appendInSteps(container, items, step, render) {
  let at = 0;
  const show = () => {
    container.append(...items.slice(at, at + step).flatMap((item, index) => render(item, at + index)));
    at += step;
    button.textContent = `Show more (${count(items.length - at)} left)`;
    button.hidden = at >= items.length;
  };
  const button = el('button', { type: 'button', class: 'more', onclick: show });
  show();
  return button;
}
