/** If haystack length × needle length is at most this, `Buffer.indexOf` is used: fast, but quadratic at worst. */
const PLAIN_STEPS = 2 ** 22;
/** A needle of at most this length is searched naively, which takes linear time however long the haystack is. */
const SHORT_BYTES = 16;
/** Number of positions tried in a loop before calling `Buffer.indexOf`, whose overhead hurts if matches are close. */
const NEAR_POSITIONS = 32;

/**
 * Returns a function that finds the first position of `needle` at or after `from`; -1 = none. The time grows with the sum
 * of both lengths, never with their product (Knuth, Morris and Pratt).
 */
export function byteSearch(haystack: Buffer, needle: Buffer): (from: number) => number {
  if (needle.length <= SHORT_BYTES) return (from) => findShort(haystack, needle, from);
  if (haystack.length * needle.length <= PLAIN_STEPS)
    return (from) => haystack.indexOf(needle, from);
  if (needle.length > haystack.length) return () => -1;
  /** The KMP failure table: for each matched prefix, the length of its longest suffix that starts the needle. */
  const borders = new Int32Array(needle.length + 1);
  const extend = (matched: number, byte: number): number => {
    let length = matched;
    while (length > 0 && needle[length] !== byte) length = borders[length];
    return needle[length] === byte ? length + 1 : 0;
  };
  for (let i = 1; i < needle.length; i++) borders[i + 1] = extend(borders[i], needle[i]);
  return (from) => {
    for (let at = from, matched = 0; at < haystack.length; at++) {
      matched = extend(matched, haystack[at]);
      if (matched === needle.length) return at + 1 - matched;
    }
    return -1;
  };
}

function findShort(haystack: Buffer, needle: Buffer, from: number): number {
  const end = haystack.length - needle.length + 1;
  const far = Math.min(end, from + NEAR_POSITIONS);
  for (let at = from; at < far; at++) {
    let matched = 0;
    while (matched < needle.length && haystack[at + matched] === needle[matched]) matched++;
    if (matched === needle.length) return at;
  }
  return far < end ? haystack.indexOf(needle, far) : -1;
}
