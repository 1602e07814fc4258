// The hit rate by the amount of memory: a curve for the cluster, and a table with each rule. placement/census/forecast.go defines the fields.

import { escaped, fromText } from "./bytes.js";
import { Chart } from "./chart.js";
import { $, rows, say } from "./dom.js";
import { percent, period, size } from "./format.js";
import { readable } from "./route.js";

/**
 * @typedef {{points: {memory: number, hit_rate: number, bound?: string}[], reason?: string, evicted_age?: {ms: number, bound?: string}}} Curve
 * @typedef {Curve & {capacity: number, rules: (Curve & {prefix: string, default: boolean})[]}} Forecast
 */

const factors = [0.5, 1, 2, 4];

/** @type {Chart | undefined} */
let chart;

/** The forecast is not exact enough for a decimal. @param {number} share */
const wholePercent = (share) => percent(Math.round(100 * share) / 100);

/** @param {Curve} curve */
const pointsOf = (curve) => factors.map((factor) => curve.points.find((p) => p.memory === factor));

/** @param {string} figure @param {string} [bound] */
const bounded = (figure, bound) => bound ? `${bound} ${figure}` : figure;

/** @param {Forecast} forecast */
export function drawForecast(forecast) {
  const rules = forecast.rules.length > 1 ? forecast.rules : [];
  const ruleRows = rules.map((r) => row(r.default ? "All other keys" : readable(escaped(fromText(r.prefix))) || "(database 0)", r));
  rows("forecasts", [row("All keys", forecast), ...ruleRows]);
  say($("forecast-state"), forecast.reason ? `No forecast: ${forecast.reason}` : "From recent reads: a read counts half after 30 minutes");
  $("forecast-chart").hidden = Boolean(forecast.reason);
  if (forecast.reason) return;
  chart ??= new Chart("forecast-chart", { format: wholePercent, max: 1, formatX: size, present: factors.indexOf(1) });
  const values = pointsOf(forecast).map((p) => p?.hit_rate ?? null);
  const hasBounds = forecast.points.some((p) => p.bound);
  chart.draw(factors.map((factor) => factor * forecast.capacity), [{ label: hasBounds ? "bound" : "expected", values, limit: hasBounds }]);
}

/** @param {string} name @param {Curve} curve */
function row(name, curve) {
  const points = pointsOf(curve);
  const age = curve.evicted_age;
  return [
    name,
    ...points.map((p) => p ? bounded(wholePercent(p.hit_rate), p.bound) : "–"),
    age ? bounded(period(age.ms || 1), age.bound) : "–",
    curve.reason ?? (points[0] ? "–" : "half cannot hold the keys that are never evicted"),
  ];
}
