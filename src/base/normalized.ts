/** No language has longer runs, and putting one in order takes the square of its length. */
const MAX_MARKS = 100
const MARKS = /[\p{M}\uff9e\uff9f]+/gu

/** Unicode's normal form, in linear time. A text with too many marks in a row stays as it is. */
export function normalized(text: string, form: 'NFC' | 'NFKC'): string {
  const marks = text.length > MAX_MARKS ? text.match(MARKS) : null
  return marks?.some(({ length }) => length > MAX_MARKS) ? text : text.normalize(form)
}
