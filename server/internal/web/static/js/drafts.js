// Knows which typed text is not saved yet. Whatever would remove such text from the page asks here first.

/** @type {WeakMap<Element, () => boolean>} */
const checks = new WeakMap();

/** Guards the text in an element for as long as that is in the page. @param {HTMLElement} element @param {() => boolean} isEdited */
export function guard(element, isEdited) {
  element.dataset.draft = "";
  checks.set(element, isEdited);
}

/** @param {Element} within */
const hasDraft = (within) => [within, ...within.querySelectorAll("[data-draft]")].some((element) => checks.get(element)?.());

export const askToDiscard = () => confirm("Your changes are not saved. Discard them?");

/** Asks only if there is something to lose. @param {Element} within */
export const mayDiscard = (within = document.body) => !hasDraft(within) || askToDiscard();

addEventListener("beforeunload", (event) => {
  if (hasDraft(document.body)) event.preventDefault();
});
