/** The characters that begin a formula or an error, also in full width, and the apostrophe. */
const ACTIVE_START = /^[\s=+\-@#'＝＋－＠]/
/** Numbers that a spreadsheet shows as they are written. */
const PLAIN_NUMBER = /^(0|[1-9]\d{0,10})$/
/** Matches the letters in numbers, dates and times: months, AM and PM, and E, T and Z. */
const NUMBER_WORDS = /(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]{0,6}|[ap]m?|[etz]/gi
const NUMBER_SIGNS = /^[\p{Nd}\p{Sc}\s.,:/()%+-]*$/u
const LONGEST_NUMBER = 400

/** Puts an apostrophe before what a spreadsheet would run, or turn into a number or a date. */
export function textCell(text: string | null): string {
  if (text === null) return ''
  const mark = ACTIVE_START.test(text) || isConverted(text) ? "'" : ''
  return `"${mark}${text.replaceAll('"', '""')}"`
}

function isConverted(text: string): boolean {
  if (/^(true|false)\s*$/i.test(text)) return true
  if (PLAIN_NUMBER.test(text) || !/\p{Nd}/u.test(text.slice(0, LONGEST_NUMBER))) return false
  return NUMBER_SIGNS.test(text.slice(0, LONGEST_NUMBER).replace(NUMBER_WORDS, ''))
}
