// The dialogs for a new key, a new element and a time to live.

import { write } from "./api.js";
import { unescaped } from "./bytes.js";
import { closeDialog, openDialog } from "./dialog.js";
import { button, enable, make, say } from "./dom.js";
import { askToDiscard, guard } from "./drafts.js";
import { collections } from "./types.js";

/** @import { Query } from "./api.js" */

const binaryHint = "Write any byte as \\xNN.";

/** @param {Element} within @returns {(HTMLInputElement | HTMLTextAreaElement)[]} */
const textFields = (within) => [...within.querySelectorAll("input"), ...within.querySelectorAll("textarea")];

/** @param {string} title @param {Node[]} fields @param {string} hint @param {() => Promise<void>} save @param {() => void} saved */
function openForm(title, fields, hint, save, saved) {
  const outcome = make("p", { role: "status", class: "quiet" }, hint), submit = make("button", { class: "primary", "data-once": "" }, "Save");
  const form = make("form", { class: "stack" }, ...fields, make("div", { class: "row spread" }, outcome, submit));
  /** @param {boolean} on */
  function enableForm(on) {
    enable(submit, on);
    for (const field of textFields(form)) field.readOnly = !on;
  }
  guard(form, () => textFields(form).some((field) => field.value !== field.defaultValue));
  form.onsubmit = async (event) => {
    event.preventDefault();
    enableForm(false);
    try {
      await save();
    } catch (e) {
      say(outcome, e);
      enableForm(true);
      return;
    }
    if (form.isConnected) closeDialog();
    saved();
  };
  openDialog(title, form);
}

/** @param {string} type */
function inputsFor(type) {
  const inputs = () => (collections[type]?.inputs ?? ["Value"]).map((name) => make("label", {}, name, make("textarea", { name, rows: name === "Value" ? 4 : 1, spellcheck: "false" })));
  const more = button("Add another field", () => more.before(...inputs()));
  return make("div", { class: "stack" }, ...inputs(), type === "stream" ? more : "");
}

/** @param {string} type @param {HTMLElement} inputs */
function bodyOf(type, inputs) {
  const cells = [...inputs.querySelectorAll("textarea")].map((input) => unescaped(input.value));
  return type === "string" ? cells[0] : JSON.stringify(cells.map((cell) => btoa(cell)));
}

/** Copies the typed text to the inputs of the same name. It asks if some has no place there. @param {Element} from @param {Element} to */
function carryOver(from, to) {
  let loses = false;
  for (const old of textFields(from).filter((field) => field.value)) {
    const place = textFields(to).find((field) => field.name === old.name && !field.value);
    if (place) place.value = old.value;
    else loses = true;
  }
  return !loses || askToDiscard();
}

/** @param {number} db @param {(key: import("./bytes.js").Bytes) => void} created */
export function askForKey(db, created) {
  const name = make("input", { name: "Name", required: "", class: "code", autocomplete: "off", spellcheck: "false" });
  const choice = make("select", {}, ...["string", ...Object.keys(collections)].map((t) => make("option", {}, t)));
  let type = choice.value;
  const inputs = make("div", {}, inputsFor(type));
  choice.onchange = () => {
    const next = inputsFor(choice.value);
    if (carryOver(inputs, next)) {
      type = choice.value;
      inputs.replaceChildren(next);
    }
    choice.value = type;
  };
  openForm(`New key in db ${db}`, [make("label", {}, "Name", name), make("label", {}, "Type", choice), inputs], binaryHint,
    () => write("POST", "value", { db, key: unescaped(name.value), type }, bodyOf(type, inputs)), () => created(unescaped(name.value)));
}

/** @param {Query} key @param {string} type @param {() => void} added */
export function askForElement(key, type, added) {
  const inputs = inputsFor(type);
  openForm(`New ${collections[type].one}`, [inputs], binaryHint, () => write("POST", "element", { ...key, type }, bodyOf(type, inputs)), added);
}

/** @param {Query} key @param {number} ms the present one @param {(outcome: string) => void} changed */
export function askForTTL(key, ms, changed) {
  const seconds = make("input", { type: "number", min: 1, value: Math.ceil(ms / 1000) || "" });
  openForm("Time to live", [make("label", {}, "Seconds from now", seconds)], "Leave it empty to remove the TTL.",
    () => write("PUT", "ttl", { ...key, ttl_ms: 1000 * Number(seconds.value) }), () => changed(seconds.value ? "The TTL is set" : "The TTL is removed"));
}
