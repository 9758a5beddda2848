// DOM helpers. User-supplied text reaches the page only through this module, as text nodes, so it is never parsed as HTML.

const SVG = 'http://www.w3.org/2000/svg';

// el('a', { href: '/', class: 'x', onclick: f }, 'text', node, [more])
export function el(name, attributes, ...children) {
  return fill(document.createElement(name), attributes, children);
}

export function svg(name, attributes, ...children) {
  return fill(document.createElementNS(SVG, name), attributes, children);
}

function fill(node, attributes, children) {
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (value === null || value === undefined || value === false) continue;
    if (name.startsWith('on')) node.addEventListener(name.slice(2), value);
    else if (name === 'value') node.value = value;
    else node.setAttribute(name, value === true ? '' : value);
  }
  node.append(...children.flat(Infinity).filter((child) => child !== null && child !== undefined && child !== false));
  return node;
}

/**
 * Like `replaceChildren`, but never detaches a child that stays, which would close its menus and lose its focus.
 * @param {Element} parent
 * @param {Node[]} children
 */
export function updateChildren(parent, children) {
  const wanted = new Set(children);
  for (const child of [...parent.childNodes]) if (!wanted.has(child)) child.remove();
  /** @type {Node | null} */
  let next = parent.firstChild;
  for (const child of children) {
    if (child === next) next = child.nextSibling;
    else parent.insertBefore(child, next);
  }
}

// Invisible and bidirectional control characters, which could make one string look like another.
const INVISIBLE = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u00ad\u061c\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb]/u;
const INVISIBLE_CAPTURE = new RegExp(`(${INVISIBLE.source})`, 'u');

// Returns user-supplied text with invisible characters escaped. Newlines and tabs are kept.
export function text(value) {
  const string = String(value);
  if (!INVISIBLE.test(string)) return string;
  return string.split(INVISIBLE_CAPTURE).filter((part) => part !== '').map((part) => {
    if (part.length > 1 || !INVISIBLE.test(part)) return part;
    const code = part.codePointAt(0).toString(16).toUpperCase();
    return el('span', { class: 'unseen', title: `U+${code.padStart(4, '0')}` }, code.length > 2 ? `\\u${code.padStart(4, '0')}` : `\\x${code.padStart(2, '0')}`);
  });
}

export function link(path, ...children) {
  return el('a', { href: path }, ...children);
}

// Builds a URL path from segments that may contain any characters.
export function address(...parts) {
  return '/' + parts.map((part) => encodeURIComponent(part)).join('/');
}
