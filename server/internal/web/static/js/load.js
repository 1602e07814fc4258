// The charts and rates of the overview. server/internal/loadhistory defines the samples.

import { ask, poll } from "./api.js";
import { Chart } from "./chart.js";
import { $, say } from "./dom.js";
import { clock, count, latency, percent, size, sum } from "./format.js";

/**
 * @typedef {{time: number, requests: Record<string, number>, p50_us?: number, p99_us?: number, hits: number, misses: number,
 *   evicted: number, expired: number, keys: number, bytes: number, capacity: number}} Sample
 */

const charts = {
  requests: new Chart("requests-chart", { format: count }),
  latency: new Chart("latency-chart", { format: latency, logarithmic: true }),
  memory: new Chart("memory-chart", { format: size, steps: Array.from({ length: 51 }, (_, i) => 2 ** i) }),
  hits: new Chart("hits-chart", { format: percent, max: 1 }),
  removals: new Chart("removals-chart", { format: count }),
  keys: new Chart("keys-chart", { format: count }),
};

/** @param {{hits: number, misses: number}} reads */
export const hitRate = ({ hits, misses }) => hits + misses ? hits / (hits + misses) : null;

/** @param {number} minutes @param {AbortSignal} left */
export function followLoad(minutes, left) {
  /** @type {Sample[]} */
  let samples = [];
  poll(left, async () => {
    // The header reports a node that does not answer.
    samples.push(...await ask("history", { after: samples.at(-1)?.time ?? 0 }).catch(() => []));
    if (left.aborted) return 0;
    const last = samples.at(-1);
    if (last) {
      samples = samples.filter((s) => s.time >= last.time - minutes * 60000);
      drawRates(last);
    }
    drawCharts(samples);
    return 2500;
  });
}

const maxRateAge = 20000; // ms; samples come every 5 s
let ratesTime = 0;

/** A node takes no samples while it cannot ask the cluster. @param {number} now by the node's clock */
export function drawRateAge(now) {
  const isOld = ratesTime > 0 && now - ratesTime > maxRateAge;
  for (const part of document.querySelectorAll(".tiles .rate, .charts")) part.classList.toggle("old", isOld);
  for (const label of document.querySelectorAll(".tiles .period")) label.textContent = isOld ? `at ${clock(ratesTime)}` : "last 5 s";
}

/** @param {Sample} sample */
function drawRates(sample) {
  ratesTime = sample.time;
  const hits = hitRate(sample);
  say($("rate"), count(sum(Object.values(sample.requests))));
  say($("p99"), sample.p99_us ? latency(sample.p99_us) : "–");
  say($("median"), sample.p50_us ? `median ${latency(sample.p50_us)}` : "no requests measured");
  say($("hit-rate"), hits === null ? "–" : percent(hits));
  say($("misses"), `${count(sample.misses)} misses/s`);
  say($("evicted"), count(sample.evicted));
  say($("expired"), `${count(sample.expired)} expired/s`);
}

/** @param {Sample[]} samples */
function drawCharts(samples) {
  const times = samples.map((s) => s.time);
  /** @param {string} label @param {(s: Sample) => number | null | undefined} of */
  const line = (label, of) => ({ label, values: samples.map((s) => of(s) ?? null) });
  const nodes = [...new Set(samples.flatMap((s) => Object.keys(s.requests)))].sort();
  charts.requests.draw(times, nodes.map((node) => line(node, (s) => s.requests[node])));
  charts.latency.draw(times, [line("median", (s) => s.p50_us), line("p99", (s) => s.p99_us)]);
  charts.memory.draw(times, [line("used", (s) => s.bytes), { ...line("limit", (s) => s.capacity), limit: true }]);
  charts.hits.draw(times, [line("hits", hitRate)]);
  charts.removals.draw(times, [line("evicted", (s) => s.evicted), line("expired", (s) => s.expired)]);
  charts.keys.draw(times, [line("keys", (s) => s.keys)]);
}
