// Numbers for people.

/** @param {number[]} all */
export const sum = (all) => all.reduce((a, b) => a + b, 0);

/** @param {number} n */
export const count = (n) => n.toLocaleString("en", { maximumFractionDigits: n < 10 ? 1 : 0 });

/** @param {number} n @param {string} one */
export const plural = (n, one, many = `${one}s`) => `${count(n)} ${n === 1 ? one : many}`;

/** @param {number} n */
const threeDigits = (n) => Number(n.toPrecision(3));

/** @param {number} share */
export const percent = (share) => `${Number((100 * share).toFixed(1))}%`;

/** @param {number} bytes */
export function size(bytes) {
  for (const unit of ["B", "KiB", "MiB", "GiB"]) {
    if (bytes < 1024) return `${bytes < 100 ? threeDigits(bytes) : Math.round(bytes)} ${unit}`;
    bytes /= 1024;
  }
  return `${threeDigits(bytes)} TiB`;
}

/** @param {number} us */
export const latency = (us) => us < 1000 ? `${threeDigits(us)} µs` : us < 1e6 ? `${threeDigits(us / 1000)} ms` : `${threeDigits(us / 1e6)} s`;

/** An age or a time to live. 0 is none. @param {number} ms */
export function period(ms) {
  if (ms === 0) return "–";
  for (const [unit, length] of Object.entries({ d: 86400000, h: 3600000, min: 60000 })) {
    if (ms >= 2 * length) return `${Math.round(ms / length)} ${unit}`;
  }
  return `${Math.ceil(ms / 1000)} s`;
}

/** The local time of day. @param {number} ms since the Unix epoch */
export const clock = (ms) => new Date(ms).toLocaleTimeString("en-GB");

/** The local date and time. @param {number} ms since the Unix epoch */
export const dateTime = (ms) => new Date(ms).toLocaleString("sv");
