// The line above or below a list that has pages.

import { enable, make, say } from "./dom.js";

/** @typedef {(() => unknown) | false | undefined} Turn shows another page, if there is one */

export class Pager {
  #text = make("p", { class: "quiet" });
  #previous = make("button", { type: "button", name: "previous" }, "Previous");
  #next = make("button", { type: "button", name: "next" }, "Next");
  #buttons = make("div", { class: "row" }, this.#previous, this.#next);
  element = make("div", { class: "row spread pager" }, this.#text, this.#buttons);

  /** @param {string} text @param {Turn} previous @param {Turn} next */
  draw(text, previous, next) {
    say(this.#text, text);
    this.#buttons.hidden = !previous && !next;
    this.#previous.onclick = previous || null;
    this.#next.onclick = next || null;
    enable(this.#previous, Boolean(previous));
    enable(this.#next, Boolean(next));
    return this.element;
  }
}
