// Builds and updates elements. Text is only ever added as text, never parsed as HTML.

/** @typedef {string | Node} Content */

/** @param {string} id */
export const $ = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** An element with a value, or one that can be disabled. @param {string} id */
export const control = (id) => /** @type {HTMLInputElement} */ ($(id));

/** Escapes control characters, and those that change the direction of text. With these, one name could look like another. @param {string} text */
export const visible = (text) => text.replace(/(?![\t\n])[\p{Cc}\p{Bidi_Control}]/gu, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);

/** @template {Element} E @param {E} element @param {Record<string, string | number>} attributes @param {Content[]} children */
function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
  element.append(...children.map((c) => typeof c === "string" ? visible(c) : c));
  return element;
}

/** @template {keyof HTMLElementTagNameMap} N @param {N} name @param {Record<string, string | number>} attributes @param {Content[]} children */
export const make = (name, attributes = {}, ...children) => fill(document.createElement(name), attributes, children);

/** @param {string} name @param {Record<string, string | number>} attributes @param {Content[]} children */
export const shape = (name, attributes, ...children) => fill(document.createElementNS("http://www.w3.org/2000/svg", name), attributes, children);

/** @param {Content} text @param {() => void} click @param {Record<string, string>} attributes */
export function button(text, click, attributes = {}) {
  const element = make("button", { type: "button", ...attributes }, text);
  element.onclick = click;
  return element;
}

/** @param {string} text @param {string} kind */
export const tag = (text, kind = "") => make("span", { class: `tag ${kind}` }, text);

/** A bar beside figures that say the same. @param {number} used @param {number} limit @param {string} kind */
export function bar(used, limit, kind = "") {
  const part = make("span");
  part.style.width = `${limit ? Math.min(100, 100 * used / limit) : 0}%`;
  return make("span", { class: `bar ${kind}` }, part);
}

/** Leaves equal text alone, so a screen reader does not repeat it. @param {HTMLElement} element @param {unknown} message a text or an error */
export function say(element, message) {
  const text = visible(message instanceof Error ? message.message : String(message));
  element.classList.toggle("error", message instanceof Error);
  if (element.textContent !== text) element.textContent = text;
}

/** Replaces only the children that differ, so a refresh keeps the focus and selected text. @param {Element} parent @param {Element[]} children */
export function update(parent, children) {
  while (parent.children.length > children.length) parent.lastElementChild?.remove();
  children.forEach((child, i) => {
    const old = parent.children[i];
    if (!old) parent.append(child);
    else if (child.tagName === "TR") update(old, [...child.children]);
    else if (!old.isEqualNode(child)) old.replaceWith(child);
  });
}

/** Fills a table. Each cell gets the class and the label of its column. @param {string} id @param {Content[][]} all */
export function rows(id, all) {
  const table = /** @type {HTMLTableElement} */ ($(id)), columns = table.rows[0].cells;
  update(table.tBodies[0], all.map((cells) => make("tr", {}, ...cells.map((cell, i) => i === 0
    ? make("th", { scope: "row" }, cell)
    : make("td", { class: columns[i].className, "data-label": columns[i].textContent }, cell)))));
}

/** Turns a button on or off, or all buttons in an element. Unlike a disabled one, it keeps the focus. @param {Element} element @param {boolean} on */
export const enable = (element, on) => on ? element.removeAttribute("aria-disabled") : element.setAttribute("aria-disabled", "true");

/**
 * Calls draw. If that removes the focused element, the one with the same name gets the focus, or else the fallback.
 * @param {Element} within @param {HTMLElement} fallback @param {() => void} draw
 */
export function keepFocus(within, fallback, draw) {
  const focused = within.contains(document.activeElement) ? document.activeElement : null;
  const selector = `[name="${CSS.escape(focused?.getAttribute("name") ?? "")}"]`;
  const index = focused ? [...within.querySelectorAll(selector)].indexOf(focused) : -1;
  draw();
  if (!focused || focused.checkVisibility()) return;
  const same = /** @type {HTMLElement | undefined} */ (within.querySelectorAll(selector)[index]);
  const page = /** @type {HTMLElement} */ ($("pages"));
  [same, fallback, page].find((element) => element?.checkVisibility())?.focus({ preventScroll: true });
}

const noticeTime = 15000; // ms
let noticeTimer = 0;

/** Shows an outcome at the window's edge. An error stays until the next action. @param {unknown} message a text or an error */
export function notify(message) {
  clearTimeout(noticeTimer);
  say($("acted"), message);
  if (!(message instanceof Error)) noticeTimer = window.setTimeout(() => say($("acted"), ""), noticeTime);
}

// A button with data-once acts once for a double click, and once for a key that is held down.
addEventListener("click", (event) => {
  const target = event.target instanceof Element ? event.target.closest("button") : null;
  const isRepeated = event.detail > 1 && target?.hasAttribute("data-once");
  if (!isRepeated && !target?.closest("[aria-disabled=true]")) return;
  event.preventDefault();
  event.stopPropagation();
}, { capture: true });
addEventListener("keydown", (event) => {
  if (event.repeat && event.key === "Enter" && event.target instanceof Element && event.target.hasAttribute("data-once")) event.preventDefault();
}, { capture: true });
