/** The most combining marks in a row. No language has more, and sorting them is quadratic. */
const MAX_MARKS = 100
const MARKS = /[\p{M}\uff9e\uff9f]+/gu

/** Normalizes Unicode in linear time. A text with too many combining marks in a row is kept. */
export function normalizeUnicode(text: string, form: 'NFC' | 'NFKC'): string {
  const marks = text.length > MAX_MARKS ? text.match(MARKS) : null
  return marks?.some(({ length }) => length > MAX_MARKS) ? text : text.normalize(form)
}
