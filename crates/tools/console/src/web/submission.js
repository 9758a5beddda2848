// The one way in which a page previews and applies a change.
//
// - A change is sent once, however often its button is clicked.
// - If its response is lost, the user learns that it may have been applied, and must choose to send it again.
// - An edit removes the preview, including one that is still on its way.

import { post } from '/assets/api.js';
import { el, text } from '/assets/dom.js';
import { notice } from '/assets/parts.js';

/** A response can arrive between the two clicks of a double click. Within this time, an equal request is the same one. */
const REPEAT_MS = 1000;

/**
 * @typedef {object} ApplyOptions
 * @property {any} [uncertain] Says what may have happened if the outcome is unknown, and where to check.
 * @property {(failure: import('/assets/api.js').Failure) => any} [recover] Renders the next steps after a failure.
 */

export class Submission {
  /** Shows the progress, the preview or the result. */
  feedback = el('div', { class: 'feedback', 'aria-live': 'polite' });
  #form;
  #onShow;
  /** Identifies the preview that is shown or awaited. @type {object | null} */
  #preview = null;
  #isApplying = false;
  /** The last change, and the time until which it is not sent again. */
  #sent = { request: '', until: 0 };

  /**
   * @param {HTMLFormElement | null} form The form from which the requests are made.
   * @param {() => void} [onShow] Called whenever `feedback` has changed.
   */
  constructor(form, onShow) {
    this.#form = form;
    this.#onShow = onShow;
    form?.addEventListener('input', () => this.edited());
  }

  /** Removes the preview. A script that changes the form must call this. */
  edited() {
    if (this.#preview) this.#show(null);
    this.#preview = null;
    this.#allowRepeat();
  }

  /**
   * Shows what a change would do.
   * @param {string} path The change's API path. Its preview is at `path/preview`.
   * @param {object} body
   * @param {(preview: any) => any} describe
   */
  async preview(path, body, describe) {
    if (this.#isApplying) return;
    const preview = (this.#preview = {});
    this.#allowRepeat();
    this.#show(progress('Working out the consequences…'));
    const content = await post(`${path}/preview`, body).then(describe, (failure) => notice('bad', text(failure.message)));
    if (preview === this.#preview) this.#show(content);
  }

  /**
   * Applies a change.
   * @param {string} path
   * @param {object} body
   * @param {(result: any) => any} describe Renders the result.
   * @param {ApplyOptions} [options]
   */
  async apply(path, body, describe, options = {}) {
    const request = JSON.stringify([path, body]);
    if (this.#isApplying || request === this.#sent.request && performance.now() < this.#sent.until) return;
    this.#isApplying = true;
    this.#preview = null;
    this.#show(progress('Applying the change…'));
    const [result, failure] = await post(path, body).then((response) => [response, null], (error) => [null, error]);
    this.#isApplying = false;
    if (!failure) {
      this.#sent = { request, until: performance.now() + REPEAT_MS };
      this.#show(describe(result));
    } else if (failure.mayBeApplied) {
      this.#sent = { request, until: Infinity };
      this.#setLocked(true);
      const again = () => {
        this.#allowRepeat();
        this.apply(path, body, describe, options);
      };
      this.#show([
        notice('warning', el('strong', null, options.uncertain ?? 'The change may have been applied. Check before you send it again.'), el('p', null, text(failure.message))),
        options.recover?.(failure) ?? el('button', { type: 'button', class: 'risky', onclick: again }, 'Send it again'),
      ]);
    } else if (failure.status === 401) {
      // The user sees this after the next login.
      this.#show(notice('warning', 'Nothing was changed, because your session had ended.'));
    } else {
      this.#show([notice('bad', text(failure.message)), options.recover?.(failure)]);
    }
    this.feedback.scrollIntoView({ block: 'nearest' });
  }

  #allowRepeat() {
    this.#sent.until = 0;
    this.#setLocked(false);
  }

  /** @param {boolean} isLocked */
  #setLocked(isLocked) {
    for (const button of this.#form?.querySelectorAll('button') ?? []) if (button.type === 'submit') button.disabled = isLocked;
  }

  /** @param {any} content */
  #show(content) {
    this.feedback.replaceChildren(...el('div', null, content).childNodes);
    this.#onShow?.();
  }
}

/** @param {string} words */
function progress(words) {
  return el('p', { class: 'quiet', role: 'status', 'aria-busy': 'true' }, words);
}

// The first click of a double click can put a button that confirms or cancels under the pointer.
document.addEventListener('click', (event) => {
  if (event.detail < 2 || !(event.target instanceof Element) || !event.target.closest(':is(form, dialog, .feedback) button')) return;
  event.preventDefault();
  event.stopPropagation();
}, { capture: true });
