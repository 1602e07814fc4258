// The state of the cluster, which the node sends each second. server/dashboard.go defines its fields.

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
 * @property {string} node
 * @property {string} cluster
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
 * @property {{time: number, text: string}[]} events
 * @property {{time: number, node: string, front: string, operation: string, total_us: number, waiting_us: number, log_us: number,
 *   applying_us: number, id: number}[]} slow
 * @property {{bytes: number, capacity: number, databases: number[], rules: Rule[], applying: boolean}} memory
 * @property {import("./forecast.js").Forecast} forecast
 * @property {{location: string, newest: number, age_ms: number, warnings: string[]}} [archive]
 */

const silence = 10000; // ms without a state, after which the connection counts as lost

/**
 * A hidden tab disconnects, because a browser has only six connections to a node.
 * @param {(state: State) => void} draw
 * @param {() => void} lost
 */
export function follow(draw, lost) {
  /** @type {EventSource | undefined} */
  let events;
  let timer = 0, heard = false;
  /** @param {number} ms */
  function reconnectAfter(ms) {
    clearTimeout(timer);
    timer = window.setTimeout(() => { lost(); connect(); }, ms);
  }
  function connect() {
    events?.close();
    clearTimeout(timer);
    heard = false;
    if (document.hidden) return;
    reconnectAfter(silence);
    events = new EventSource("live");
    events.onmessage = (e) => {
      heard = true;
      reconnectAfter(silence);
      draw(JSON.parse(e.data));
    };
    events.onerror = () => heard ? connect() : reconnectAfter(1000); // the node ends each stream after some minutes
  }
  document.addEventListener("visibilitychange", connect);
  connect();
}
