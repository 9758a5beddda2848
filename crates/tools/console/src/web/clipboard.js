// Copies text to the clipboard, also on pages without TLS.

import { el } from '/assets/dom.js';

/**
 * Returns a button that copies the result of `content`, and shows whether that worked.
 * @param {string} label
 * @param {() => string} content
 */
export function copyButton(label, content) {
  const copyAndReport = async () => {
    button.textContent = await copy(content(), button) ? 'Copied' : 'The browser refused to copy';
    setTimeout(() => { button.textContent = label; }, 2000);
  };
  const button = el('button', { type: 'button', onclick: copyAndReport }, label);
  return button;
}

/**
 * @param {string} value
 * @param {HTMLElement} button
 */
async function copy(value, button) {
  try {
    await navigator.clipboard.writeText(value);
    return true;
  } catch {
    return copyBySelection(value, button);
  }
}

/**
 * Copies without `navigator.clipboard`, which exists only with TLS or on localhost.
 * @param {string} value
 * @param {HTMLElement} button
 */
function copyBySelection(value, button) {
  // Some browsers copy only if something is selected. The text comes from the event, because a field changes line endings.
  const field = el('textarea', { class: 'offscreen', readonly: true, value: ' ' });
  field.addEventListener('copy', (/** @type {ClipboardEvent} */ event) => {
    event.clipboardData?.setData('text/plain', value);
    event.preventDefault();
  });
  button.after(field);
  field.select();
  const isCopied = document.execCommand('copy');
  field.remove();
  button.focus();
  return isCopied;
}
