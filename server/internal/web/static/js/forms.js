// The dialogs for a new key, a new element and a time to live.

import { write } from "./api.js";
import { unescaped } from "./bytes.js";
import { button, closeDialog, make, openDialog, say } from "./dom.js";
import { collections } from "./types.js";

/** @import { Query } from "./api.js" */

const binaryHint = "Write any byte as \\xNN.";

/** @param {string} title @param {Node[]} fields @param {string} hint @param {() => Promise<void>} save */
function openForm(title, fields, hint, save) {
  const outcome = make("p", { role: "status", class: "quiet" }, hint), submit = make("button", { class: "primary" }, "Save");
  const form = make("form", { class: "stack" }, ...fields, make("div", { class: "row spread" }, outcome, submit));
  form.onsubmit = async (event) => {
    event.preventDefault();
    submit.disabled = true;
    await save().then(closeDialog, (e) => say(outcome, e));
    submit.disabled = false;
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

/** @param {number} db @param {(key: import("./bytes.js").Bytes) => void} created */
export function askForKey(db, created) {
  const name = make("input", { name: "Name", required: "", class: "code", autocomplete: "off", spellcheck: "false" });
  const type = make("select", {}, ...["string", ...Object.keys(collections)].map((t) => make("option", {}, t)));
  const inputs = make("div", {}, inputsFor(type.value));
  type.onchange = () => inputs.replaceChildren(inputsFor(type.value));
  openForm(`New key in db ${db}`, [make("label", {}, "Name", name), make("label", {}, "Type", type), inputs], binaryHint, async () => {
    const key = unescaped(name.value);
    await write("POST", "value", { db, key, type: type.value }, bodyOf(type.value, inputs));
    created(key);
  });
}

/** @param {Query} key @param {string} type @param {() => void} added */
export function askForElement(key, type, added) {
  const inputs = inputsFor(type);
  openForm(`New ${collections[type].one}`, [inputs], binaryHint, () => write("POST", "element", { ...key, type }, bodyOf(type, inputs)).then(added));
}

/** @param {Query} key @param {number} ms the present one @param {() => void} changed */
export function askForTTL(key, ms, changed) {
  const seconds = make("input", { type: "number", min: 1, value: Math.ceil(ms / 1000) || "" });
  openForm("Time to live", [make("label", {}, "Seconds from now", seconds)], "Leave it empty to remove the TTL.",
    () => write("PUT", "ttl", { ...key, ttl_ms: 1000 * Number(seconds.value) }).then(changed));
}
