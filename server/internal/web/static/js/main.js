// Shows the page that the address names, and the health of the cluster above it.

import * as cluster from "./cluster.js";
import { $, closeDialog, make, say, update } from "./dom.js";
import * as keys from "./keys.js";
import { follow } from "./live.js";
import * as overview from "./overview.js";
import * as queues from "./queues.js";
import { route } from "./route.js";

/** @import { State } from "./live.js" */

/**
 * @typedef {object} Page
 * @property {(parameters: URLSearchParams, left: AbortSignal) => void} [open] is called for each new address
 * @property {(state: State) => void} [draw] is called each second
 */

/** @type {Record<string, Page>} */
const pages = { overview, keys, queues, cluster };
let shown = "";
let visit = new AbortController();
/** @type {State | undefined} */
let state;

function navigate() {
  const { page, parameters } = route();
  shown = Object.hasOwn(pages, page) ? page : "overview";
  for (const name of Object.keys(pages)) {
    $(`${name}-page`).hidden = name !== shown;
    $(`${name}-link`).setAttribute("aria-current", name === shown ? "page" : "false");
  }
  closeDialog();
  visit.abort();
  visit = new AbortController();
  pages[shown].open?.(parameters, visit.signal);
  drawPage();
}

function drawPage() {
  if (!state) return;
  document.title = `${state.state === "healthy" ? $(`${shown}-link`).textContent : state.summary} – Ringraft`;
  pages[shown].draw?.(state);
}

/** @param {string} health @param {string} summary @param {string[]} problems */
function drawHealth(health, summary, problems) {
  say($("summary"), summary);
  $("summary").className = health;
  $("problems").hidden = problems.length === 0;
  update($("problem-list"), problems.map((p) => make("li", {}, p)));
}

addEventListener("hashchange", navigate);
navigate();
follow((next) => {
  state = next;
  drawHealth(next.state, next.summary, next.problems);
  drawPage();
}, () => drawHealth("unavailable", "no connection", ["This node does not answer, so the figures below are old. Try the dashboard of another node."]));
