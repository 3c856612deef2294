// dom: builds elements, and brings those in the page up to date.
//
// A string only ever becomes a text node, so no key can become markup. `fill` changes what differs
// and nothing else, so that focus and selected text outlast a refresh. Elements carry no
// listeners: a control has a `name` and a `value`, and main.js hears all of them.

const SVG = new Set(['svg', 'g', 'path', 'circle']);

// Control codes, and what steers the direction of text, written out.
export function visible(text) {
  return text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu,
    (c) => `\\u${c.codePointAt(0).toString(16).padStart(4, '0')}`);
}

function nodesOf(children) {
  return children.flat(Infinity).filter((child) => child || child === 0)
    .map((child) => (child instanceof Node ? child : new Text(visible(String(child)))));
}

// h('p.quiet', {attributes}, children...). The attributes may be left out, and so are children and
// attributes that are null or false. `style` is an object; `key` names an element among its
// siblings.
export function h(selector, ...children) {
  const [tag, ...classes] = selector.split('.').filter(Boolean);
  const element = SVG.has(tag) ? document.createElementNS('http://www.w3.org/2000/svg', tag)
    : document.createElement(tag);
  const { style, key, ...attributes } = children[0]?.constructor === Object ? children.shift() : {};

  if (classes.length) element.classList.add(...classes);
  if (style) Object.assign(element.style, style);
  if (key !== undefined) element.dataset.key = key;
  for (const [name, value] of Object.entries(attributes)) {
    if (value != null && value !== false) element.setAttribute(name, value);
  }
  element.append(...nodesOf(children));
  return element;
}

// Bytes of a user, set apart so that they cannot reorder the text around them.
export const bytesOfUser = (text) => h('bdi', { dir: 'ltr' }, text);

export const byId = (id) => document.getElementById(id);

function update(old, fresh) {
  if (old instanceof Text) {
    if (old.data !== fresh.data) old.data = fresh.data;
    return;
  }
  if (old instanceof HTMLCanvasElement || old.isEqualNode(fresh)) return;
  for (const name of new Set([...old.getAttributeNames(), ...fresh.getAttributeNames()])) {
    const value = fresh.getAttribute(name);
    if (value === old.getAttribute(name)) continue;
    if (value === null) old.removeAttribute(name);
    else if (name === 'style') old.style.cssText = fresh.style.cssText; // the policy allows this
    else old.setAttribute(name, value);
  }
  fill(old, [...fresh.childNodes]);
}

// An element that is moved loses focus and selection, so the others move round it.
function isHeld(node) {
  return node.contains(document.activeElement) || node.contains(getSelection().anchorNode);
}

// Gives `parent` these children. Those that it has are used again, by key or else in their order.
export function fill(parent, ...children) {
  const kind = (node) => `${node.nodeName} ${node.dataset?.key ?? ''}`;
  const spare = new Map();

  for (const old of parent.childNodes) spare.set(kind(old), [...spare.get(kind(old)) ?? [], old]);
  const wanted = nodesOf(children).map((fresh) => {
    const old = spare.get(kind(fresh))?.shift();
    if (old) update(old, fresh);
    return old ?? fresh;
  });
  for (const old of [...spare.values()].flat()) old.remove();

  let next = parent.firstChild;
  for (const node of wanted) {
    while (node !== next && node.parentNode === parent && isHeld(node)) {
      next = next.nextSibling;
      next.previousSibling.remove(); // it comes back further down
    }
    if (node === next) next = next.nextSibling;
    else parent.insertBefore(node, next);
  }
}

// Says it to those who use a screen reader.
export function speak(...children) {
  byId('spoken').textContent = nodesOf(children).map((node) => node.textContent).join(' ');
}
