import { searchFor } from '../../base/text-search.ts'
import { MAX_TEXT_BYTES } from './decoders.ts'
import { layOutJson } from './json-layout.ts'
import { jsonIn, unescaped } from './json-text.ts'

export type Match = (text: string) => boolean

/** Matches where the page may add or drop white space. */
const SEPARATOR = /[\s[\]{},:]/
const MAX_WORDS = 8
/** White space, and the invisible marks that a text may get when it is copied. */
const BLANK = /[\s\u200b\u200e\u200f\u202a-\u202e\u2060]/
/** No character before the combining accents changes when a text is normalized. */
const MAY_COMBINE = /[\u0300-\uffff]/
/** More accents on one letter than a language has. Sorting them would take quadratic time. */
const PILED_ACCENTS = /\p{M}{31}/u

/** Returns what was typed without blanks at its ends, unless it has nothing else. */
export function trimmed(typed: string): string {
  let [start, end] = [0, typed.length]
  while (BLANK.test(typed.charAt(start))) start++
  while (end > start && BLANK.test(typed.charAt(end - 1))) end--
  return typed.slice(start, end) || typed
}

/** Returns a text in Unicode's form NFC, in which e and a combining accent have become é. */
export function composed(text: string): string {
  return MAY_COMBINE.test(text) && !PILED_ACCENTS.test(text) ? text.normalize() : text
}

/**
 * Returns a test of whether a text contains what was typed, in any case and with accents in either
 * form. The text counts as it is, as what its escapes stand for, and with the white space that a
 * copy from the page has.
 */
export function matchFor(typed: string): Match {
  const wanted = trimmed(typed)
  const has = containing(wanted)
  const hasExactly: Match = (text) => has(text) || (text.includes('\\') && has(unescaped(text)))
  if (!SEPARATOR.test(wanted)) return hasExactly
  const hasCollapsed = containing(collapsed(wanted))
  // Laying out JSON is slow, so a text must first have the longest words.
  const words = wanted
    .split(SEPARATOR)
    .sort((one, other) => other.length - one.length)
    .slice(0, MAX_WORDS)
    .map(containing)
  return (text) =>
    hasExactly(text) ||
    (words.every((hasWord) => hasWord(text)) &&
      (hasCollapsed(collapsed(text)) || hasCollapsed(collapsed(laidOut(text)))))
}

function containing(wanted: string): Match {
  const indexIn = searchFor(folded(wanted))
  if (!/\P{ASCII}/u.test(wanted)) return (text) => indexIn(folded(text)) !== -1
  const indexInComposed = searchFor(composed(folded(wanted)))
  return (text) => {
    const lower = folded(text)
    return indexInComposed(composed(lower)) !== -1 || indexIn(lower) !== -1
  }
}

/** Lower-cases a text. Σ has two lower cases, by whether a word ends there. */
function folded(text: string): string {
  const lower = text.toLowerCase()
  return lower.includes('ς') ? lower.replaceAll('ς', 'σ') : lower
}

function collapsed(text: string): string {
  return text.replace(/\s+/g, ' ')
}

function laidOut(text: string): string {
  if (text.length > MAX_TEXT_BYTES || jsonIn(text) === null) return text
  return layOutJson(text).reduce((all, part) => all + part.text, '')
}
