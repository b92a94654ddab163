import { searchFor } from '../../base/text-search.ts'
import { MAX_TEXT_BYTES } from './decoders.ts'
import { layOutJson } from './json-layout.ts'
import { jsonIn, unescaped } from './json-text.ts'

export type Match = (text: string) => boolean

/** Matches where the page may add or drop white space. */
const SEPARATOR = /[\s[\]{},:]/
const MAX_WORDS = 8

/**
 * Returns a test of whether a text contains `wanted`, in any case. The text counts as it is, as
 * what its escapes stand for, and with the white space that a copy from the page has.
 */
export function matchFor(wanted: string): Match {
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
  return (text) => indexIn(folded(text)) !== -1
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
