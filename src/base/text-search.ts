/** For a longer search text, V8's `indexOf` can take time in the product of both lengths. */
const MAX_NATIVE_LENGTH = 250

export type Search = (text: string, from?: number) => number

/** Returns an `indexOf` for `wanted` that takes linear time: Knuth, Morris and Pratt's. */
export function searchFor(wanted: string): Search {
  if (wanted.length <= MAX_NATIVE_LENGTH) return (text, from) => text.indexOf(wanted, from)
  /** For each length of a partial match, the length that still matches after a mismatch. */
  const fallback = new Int32Array(wanted.length + 1)
  const extended = (matched: number, code: number) => {
    let length = matched
    while (length > 0 && wanted.charCodeAt(length) !== code) length = fallback[length]!
    return wanted.charCodeAt(length) === code ? length + 1 : 0
  }
  for (let at = 1; at < wanted.length; at++) {
    fallback[at + 1] = extended(fallback[at]!, wanted.charCodeAt(at))
  }
  return (text, from = 0) => {
    for (let at = from, matched = 0; at < text.length; at++) {
      matched = extended(matched, text.charCodeAt(at))
      if (matched === wanted.length) return at + 1 - matched
    }
    return -1
  }
}
