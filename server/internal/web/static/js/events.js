// The events on the cluster page. The state has the newest ones. Older pages come from one list, so they do not shift.

import { ask } from "./api.js";
import { $, make, notify, update } from "./dom.js";
import { count, dateTime } from "./format.js";
import { Pager } from "./pager.js";

/** @typedef {{time: number, text: string}} ClusterEvent */

const pageSize = 50; // as many as the state has

const pager = new Pager();
/** @type {{events: ClusterEvent[], event_count: number}} */
let newest = { events: [], event_count: 0 };
/** @type {ClusterEvent[]} */
let all = [];
let first = 0;

/** @param {typeof newest} state */
export function drawEvents(state) {
  newest = state;
  const shown = first ? all.slice(first, first + pageSize) : state.events;
  const total = first ? all.length : state.event_count;
  update($("events"), shown.map((e) => make("li", {}, make("time", { class: "quiet" }, dateTime(e.time)), e.text)));
  pager.draw(total ? `${count(first + 1)}–${count(first + shown.length)} of ${count(total)}, the newest first` : "",
    first > 0 && (() => turn(first - pageSize)), first + shown.length < total && (() => turn(first + pageSize).catch(notify)));
}

/** @param {number} to */
async function turn(to) {
  if (first === 0) all = await ask("events", {});
  first = to;
  drawEvents(newest);
}

$("events-title").after(pager.element);
