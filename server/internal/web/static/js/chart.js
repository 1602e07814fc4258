// A chart over time, drawn by uPlot. Its legend shows the values under the pointer, or else the newest ones.
// With formatX, it is a curve through a few marked points instead, of which a line marks the present one.

import { $, make, say, update } from "./dom.js";
import { clock } from "./format.js";

/** @import Plot from "../third_party/uplot/uPlot.js" */
/** @typedef {{label: string, values: (number | null)[], limit?: boolean}} Line */

/** @type {typeof Plot} */
const uPlot = Reflect.get(window, "uPlot");
const height = 170;
const timeSteps = [15, 30, 60, 120, 300, 600, 900, 1800].map((seconds) => 1000 * seconds);
const powersOfTen = Array.from({ length: 14 }, (_, i) => 10 ** (i - 1));

/** @type {Plot.Scale} */
const logScale = { distr: 3, range: (_plot, lowest, highest) => [10 ** Math.floor(Math.log10(lowest || 10)), 10 ** Math.floor(Math.log10(highest || 100) + 1)] };
/** @type {Plot.Axis} */
const logAxis = { splits: (_plot, _axis, min, max) => powersOfTen.filter((n) => min <= n && n <= max), filter: (_plot, splits) => splits };

/** @type {Plot.Scale} */
const curveScale = { time: false, distr: 3, log: 2, range: (_plot, lowest, highest) => [lowest, highest] };
/** @param {(x: number) => string} format @param {number} [present] @returns {Plot.Axis} */
const curveAxis = (format, present) => ({
  size: 42, incrs: powersOfTen, splits: (plot) => [...plot.data[0]], filter: (_plot, splits) => splits,
  values: (_plot, splits) => splits.map((x, i) => i === present ? `${format(x)}\npresent size` : format(x)),
});

/** Returns the CSS variable with the colour of a line or node. @param {number} i */
export const colorOf = (i) => `--color-${i % 8}`;

/** A canvas knows no CSS variables. @param {string} variable */
const resolve = (variable) => () => getComputedStyle(document.body).getPropertyValue(variable);

/** @param {Line} line @param {number} i */
const colorOfLine = (line, i) => line.limit ? "--quiet" : colorOf(i);

/** @param {string} variable */
export function swatch(variable) {
  const spot = make("span", { class: "swatch" });
  spot.style.background = `var(${variable})`;
  return spot;
}

export class Chart {
  #canvas = make("div", { class: "plot" });
  #legend = make("ul", { class: "legend" });
  #time = make("time", { class: "quiet" });
  /** @type {Line[]} */
  #lines = [];
  /** @type {Plot | undefined} */
  #plot;
  #axis;

  /**
   * @param {string} id of a figure
   * @param {{format: (value: number) => string, max?: number, steps?: number[], logarithmic?: boolean, formatX?: (x: number) => string,
   *   present?: number}} axis
   */
  constructor(id, axis) {
    this.#axis = axis;
    $(id).firstElementChild?.append(this.#time);
    $(id).append(this.#canvas, this.#legend);
    new ResizeObserver(() => {
      if (this.#canvas.clientWidth) this.#plot?.setSize({ width: this.#canvas.clientWidth, height });
    }).observe(this.#canvas);
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.#plot?.redraw());
  }

  /** @param {number[]} times in ms @param {Line[]} lines */
  draw(times, lines) {
    const same = String(lines.map((l) => l.label)) === String(this.#lines.map((l) => l.label));
    /** @type {Plot.AlignedData} */
    const data = [times, ...lines.map((l) => l.values)];
    this.#lines = lines;
    if (same && this.#plot) return this.#plot.setData(data);
    this.#plot?.destroy();
    this.#plot = new uPlot(this.#options(), data, this.#canvas);
  }

  /** @returns {Plot.Options} */
  #options() {
    const { format, max, steps, logarithmic, formatX, present } = this.#axis;
    const axis = { stroke: resolve("--quiet"), font: "11px system-ui, sans-serif", grid: { stroke: resolve("--line"), width: 1 }, ticks: { show: false } };
    return {
      width: this.#canvas.clientWidth, height, ms: 1, padding: [10, 24, 0, 0],
      legend: { show: false },
      cursor: { y: false, drag: { x: false, y: false }, ...(!formatX && { sync: { key: "time" } }) },
      scales: {
        x: formatX ? curveScale : { range: (plot) => { const last = plot.data[0][plot.data[0].length - 1] ?? Date.now(); return [Math.min(plot.data[0][0] ?? last, last - 60000), last]; } },
        y: logarithmic ? logScale : { range: (_plot, _lowest, highest) => [0, max ?? Math.max(1, 1.08 * highest)] },
      },
      axes: [
        { ...axis, size: 28, gap: 8, space: 64, incrs: timeSteps, values: (_plot, times, _axis, _space, step) => times.map((t) => clock(t).slice(0, step < 60000 ? 8 : 5)), ...(formatX && curveAxis(formatX, present)) },
        { ...axis, size: 62, space: 26, values: (_plot, values) => values.map(format), ...(steps && { incrs: steps }), ...(logarithmic && logAxis) },
      ],
      series: [{}, ...this.#lines.map((line, i) => ({
        stroke: resolve(colorOfLine(line, i)), width: 1.5, dash: line.limit ? [5, 4] : [],
        points: formatX ? { show: true, size: 7 } : { show: false, size: 4, filter: () => isolated(this.#lines[i].values) },
      }))],
      hooks: { setCursor: [(plot) => this.#drawLegend(plot)], draw: [(plot) => this.#drawLegend(plot), (plot) => this.#markPresent(plot)] },
    };
  }

  /** @param {Plot} plot */
  #markPresent(plot) {
    const { present } = this.#axis;
    if (present === undefined) return;
    plot.ctx.fillStyle = resolve("--ink")();
    plot.ctx.fillRect(plot.valToPos(plot.data[0][present], "x", true) - devicePixelRatio / 2, plot.bbox.top, devicePixelRatio, plot.bbox.height);
  }

  /** @param {Plot} plot */
  #drawLegend(plot) {
    const at = plot.cursor.idx ?? this.#axis.present ?? plot.data[0].length - 1;
    const time = plot.cursor.idx == null || !plot.data[0][at] ? "" : clock(plot.data[0][at]);
    const x = this.#axis.formatX?.(plot.data[0][at]) ?? time;
    say(this.#time, at === this.#axis.present ? `${x}, the present size` : x);
    update(this.#legend, this.#lines.map((line, i) => {
      const value = line.values[at];
      return make("li", {}, swatch(colorOfLine(line, i)), `${line.label} `, make("b", {}, value == null ? "–" : this.#axis.format(value)));
    }));
  }
}

/** Returns the indexes of values between two gaps. No line shows them. @param {Line["values"]} values */
const isolated = (values) => values.flatMap((value, i) => value !== null && values[i - 1] == null && values[i + 1] == null ? [i] : []);
