// The one modal dialog. It asks before it closes over text that is not saved.

import { $, say } from "./dom.js";
import { mayDiscard } from "./drafts.js";

const dialog = /** @type {HTMLDialogElement} */ ($("dialog"));

/** @param {string} title @param {Node[]} content */
export function openDialog(title, ...content) {
  if (!mayDiscard(dialog)) return; // a slow answer must not replace a dialog that was opened later
  say($("dialog-title"), title);
  $("dialog-content").replaceChildren(...content);
  dialog.showModal();
  /** @type {HTMLElement | null} */ (dialog.querySelector("input, textarea"))?.focus();
}

/** Does not ask. */
export function closeDialog() {
  dialog.close();
  $("dialog-content").replaceChildren();
}

/** Hides the dialog with its content, or shows it again. @param {boolean} suspended */
export function suspendDialog(suspended) {
  if (suspended) dialog.close();
  else if ($("dialog-content").hasChildNodes()) dialog.showModal();
}

/** @param {Event} event */
function dismiss(event) {
  event.preventDefault();
  if (mayDiscard(dialog)) closeDialog();
  else if (!event.cancelable) setTimeout(() => dialog.showModal()); // a browser lets a page refuse only every other time
}

$("dialog-close").onclick = dismiss;
dialog.oncancel = dismiss;
addEventListener("keydown", (event) => {
  if (event.key === "Escape" && dialog.open && !event.isComposing) dismiss(event);
});
