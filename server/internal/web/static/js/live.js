// The state of the cluster, which the node sends each second. server/dashboard.go defines its fields.

import { ask, Denied, request, Silence, sleep } from "./api.js";

/**
 * @typedef {{id: string, state: string, down: boolean, zone: string, version: string, leads: number, replicas: number, memory: number,
 *   limit: number, lag: number, clients: number, redis: string, rss: number, disk_used: number, disk_size: number,
 *   witness: boolean}} ClusterNode
 * @typedef {{prefix: string, default: boolean, evict: string, max_bytes: number, no_flush: boolean, no_redelivery: boolean,
 *   redelivery: boolean,   compress: boolean, keys: number, bytes: number, saved: number,
 *   hits: number, misses: number, evicted: number}} Rule
 */

/**
 * @typedef {object} State
 * @property {"silent" | "refused"} [old] is set by the page: why no newer state comes
 * @property {number} time
 * @property {string} node
 * @property {string} cluster
 * @property {boolean} standalone
 * @property {string} master
 * @property {string} state
 * @property {string} summary
 * @property {string[]} problems
 * @property {string[]} notices
 * @property {import("./network.js").Matrix} network
 * @property {ClusterNode[]} nodes
 * @property {{id: number, leader: string, followers: string[], cold: string[], waking: string[], keys: number, bytes: number, lag: number}[]} groups
 * @property {{last: number, group: number}[]} slots
 * @property {{text: string, done: number, total: number}[]} changes
 * @property {import("./events.js").ClusterEvent[]} events
 * @property {number} event_count
 * @property {{time: number, node: string, front: string, operation: string, total_us: number, waiting_us: number, log_us: number,
 *   applying_us: number, id: number}[]} slow
 * @property {{bytes: number, capacity: number, databases: number[], rules: Rule[], applying: boolean}} memory
 * @property {import("./forecast.js").Forecast} forecast
 * @property {{location: string, newest: number, age_ms: number, warnings: string[]}} [archive]
 */

const silence = 8000; // ms without a state, after which the connection counts as lost
const retryPause = 1000; // ms

/**
 * @typedef {object} Listener
 * @property {(viewer: import("./session.js").Viewer) => void} admitted is called for each connection
 * @property {(state: State) => void} state
 * @property {(cause: Error) => void} lost
 */

/**
 * Stays connected, and returns a function that connects anew. After a denial it waits for that call. A hidden tab disconnects, because a
 * browser has only six connections to a node.
 * @param {Listener} listener
 */
export function follow(listener) {
  let connection = new AbortController();
  function connect() {
    connection.abort();
    connection = new AbortController();
    if (!document.hidden) stayConnected(listener, connection.signal);
  }
  document.addEventListener("visibilitychange", connect);
  connect();
  return connect;
}

/** @param {Listener} listener @param {AbortSignal} ended */
async function stayConnected(listener, ended) {
  while (!ended.aborted) {
    const cause = await listen(listener, ended).catch((e) => e);
    if (ended.aborted || !cause) continue;
    listener.lost(cause);
    if (cause instanceof Denied) return;
    await sleep(retryPause);
  }
}

/**
 * Reads one stream, which the node ends after some minutes. EventSource would hide why the node refuses one.
 * @param {Listener} listener @param {AbortSignal} ended
 */
async function listen(listener, ended) {
  const watchdog = new AbortController(), signal = AbortSignal.any([ended, watchdog.signal]);
  let timer = setTimeout(() => watchdog.abort(), silence);
  let heard = false, rest = "";
  try {
    listener.admitted(await ask("session", {}, { signal }));
    const answer = await request("live", {}, { signal });
    const reader = /** @type {ReadableStream<BufferSource>} */ (answer.body).pipeThrough(new TextDecoderStream()).getReader();
    for (;;) {
      const chunk = await reader.read().catch(() => null);
      if (!chunk?.value) break;
      const events = (rest + chunk.value).split("\n\n");
      rest = events.pop() ?? "";
      if (events.length === 0) continue;
      heard = true;
      clearTimeout(timer);
      timer = setTimeout(() => watchdog.abort(), silence);
      listener.state(JSON.parse(events[events.length - 1].slice("data: ".length)));
    }
    if (!heard || watchdog.signal.aborted) throw new Silence();
  } finally {
    clearTimeout(timer);
    watchdog.abort();
  }
}
