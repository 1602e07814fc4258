// Keys and values are bytes. This file converts them to notations that people can read and edit, and back without loss.

/** @typedef {string} Bytes has one character per byte, so it sorts as on the server */
/** @typedef {{text?: string, bytes?: string}} Encoded is text, or base64 */

/** @param {Bytes} bytes */
export const toArray = (bytes) => Uint8Array.from(bytes, (c) => c.charCodeAt(0));

/** @param {string} text @returns {Bytes} */
export const fromText = (text) => Array.from(new TextEncoder().encode(text), (b) => String.fromCharCode(b)).join("");

/** @param {Encoded} encoded @returns {Bytes} */
export const decode = (encoded) => encoded.bytes ? atob(encoded.bytes) : fromText(encoded.text ?? "");

/** Returns null unless the bytes are UTF-8. @param {Bytes} bytes */
export function toText(bytes) {
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(toArray(bytes));
  } catch {
    return null;
  }
}

/** @param {Bytes} bytes @param {string} mark precedes each byte */
export const toHex = (bytes, mark) => Array.from(bytes, (c) => mark + c.charCodeAt(0).toString(16).padStart(2, "0")).join("");

/** @param {string} digits */
const byteOf = (digits) => String.fromCharCode(parseInt(digits, 16));

/** @param {string} text @returns {Bytes} */
export function fromHex(text) {
  const digits = text.replace(/\s/g, "");
  if (digits.length % 2 || /[^\da-f]/i.test(digits)) throw new Error("Hex needs two digits, 0 to f, for each byte.");
  return digits.replace(/../g, byteOf);
}

/** Writes invisible bytes as \xNN. A backslash is escaped only where it would start such a sequence. @param {Bytes} bytes */
export function escaped(bytes) {
  const plain = bytes.replace(/\\(?=x[\da-fA-F]{2})/g, "\\x5c");
  return toText(plain)?.replace(/[\p{Cc}\p{Cf}]/gu, (c) => toHex(fromText(c), "\\x")) ?? plain.replace(/[^ -~]/g, (c) => toHex(c, "\\x"));
}

/** @param {string} text @returns {Bytes} */
export const unescaped = (text) => fromText(text).replace(/\\x([\da-fA-F]{2})/g, (_, digits) => byteOf(digits));
