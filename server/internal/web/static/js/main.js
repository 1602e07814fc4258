// Shows the page that the address names, and the health of the cluster above it.

import { Denied, Silence } from "./api.js";
import * as cluster from "./cluster.js";
import { closeDialog } from "./dialog.js";
import { $, make, notify, say, update } from "./dom.js";
import { clock } from "./format.js";
import * as keys from "./keys.js";
import { follow } from "./live.js";
import * as overview from "./overview.js";
import { arrive, leave } from "./place.js";
import * as queues from "./queues.js";
import { link, onNavigation, route } from "./route.js";
import { admit, askForLogin, onSignIn, viewer } from "./session.js";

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
let heardAt = 0; // by this machine's clock

function navigate() {
  if (!viewer) return;
  const { page, parameters } = route();
  leave(location.hash);
  closeDialog();
  notify("");
  visit.abort();
  visit = new AbortController();
  shown = Object.hasOwn(pages, page) ? page : "overview";
  for (const name of Object.keys(pages)) {
    $(`${name}-page`).hidden = name !== shown;
    $(`${name}-link`).setAttribute("aria-current", name === shown ? "page" : "false");
  }
  pages[shown].open?.(parameters, visit.signal);
  drawPage();
  arrive(shown === "keys" ? link("keys", keys.searchIn(parameters)) : shown);
}

function drawPage() {
  if (!state || $("pages").hidden) return;
  const trouble = state.old ? "old figures" : state.state !== "healthy" && state.summary;
  document.title = `${trouble || $(`${shown}-link`).textContent} – Ringraft`;
  pages[shown].draw?.(state);
}

/** @param {string} health @param {string} summary */
function drawSummary(health, summary) {
  say($("summary"), summary);
  $("summary").className = health;
}

/** Marks what the state fills. @param {boolean} old */
function markOld(old) {
  $("lost").hidden = !old;
  for (const id of ["problems", "overview-page", "cluster-page"]) $(id).classList.toggle("old", old);
}

/** @param {State} next */
function drawState(next) {
  state = next;
  heardAt = Date.now();
  markOld(false);
  $("keys-page").classList.remove("old");
  drawSummary(next.state, next.summary);
  $("problems").hidden = next.problems.length === 0;
  update($("problem-list"), next.problems.map((p) => make("li", {}, p)));
  drawPage();
}

/** @param {Error} cause */
function drawLoss(cause) {
  const isSilent = cause instanceof Silence;
  markOld(true);
  $("keys-page").classList.toggle("old", isSilent);
  drawSummary("unavailable", isSilent ? "no connection" : "no live figures");
  if (state) state.old = isSilent ? "silent" : "refused";
  if (cause instanceof Denied) {
    $("lost").hidden = true;
    askForLogin(cause);
    return;
  }
  const orCertificate = viewer?.method === "certificate" ? ", or refuses your certificate" : "";
  const silence = `${state?.node ?? "This node"} does not answer${orCertificate}. Try the dashboard of another node.`;
  const reason = isSilent ? silence : cause.message.replace(/^./, (c) => c.toUpperCase()).replace(/\.?$/, ".");
  say($("lost"), state ? `${reason} The figures are from ${clock(heardAt)}.` : reason);
  drawPage();
}

onNavigation(navigate);
const reconnect = follow({
  admitted(next) {
    admit(next);
    if (!shown) navigate();
  },
  state: drawState,
  lost: drawLoss,
});
onSignIn(reconnect);
