// Splits commands and the lines of Dockerfiles into words, and removes their quotes.
import { closingBrace, type Lookup } from './interpolation.ts'

/** Stands for a part of a word that only a running shell would know, such as `$(hostname)`. */
export const UNKNOWN = '\u001a'
const MAX_WORD_LENGTH = 65_536

/** Splits a line of a Dockerfile into words that still have their quotes. */
export function rawWords(line: string): string[] {
  const words: string[] = []
  for (let index = 0; index < line.length && line[index] !== '#'; index++) {
    const isBreak = line.startsWith('\\\n', index)
    const end = isBreak ? index + 1 : endOfWord(line, index, ' \t\n')
    if (end > index && !isBreak) words.push(line.slice(index, end))
    index = end
  }
  return words
}

/** Splits a `command` that is one text, as Compose does: by white space and quotes alone. */
export function commandWords(text: string): string[] {
  const words: string[] = []
  for (let index = 0; index < text.length; index++) {
    const end = endOfWord(text, index, ' \t\n')
    if (end > index) words.push(expand(text.slice(index, end)))
    index = end
  }
  return words
}

/** Removes the quotes of a word. With `lookup`, it also replaces variables. */
export function expand(word: string, lookup?: Lookup): string {
  let result = ''
  let quote = ''
  for (let index = 0; index < word.length; index++) {
    const character = word[index]!
    if (character === quote) quote = ''
    else if (quote === "'") result += character
    else if (quote === '' && (character === '"' || character === "'")) quote = character
    else if (character === '\\') {
      const next = word[++index] ?? ''
      if (next !== '\n') result += quote === '' || '"\\$`'.includes(next) ? next : `\\${next}`
    } else if (lookup !== undefined && (character === '$' || character === '`')) {
      const end = endOfExpansion(word, index)
      result += end === index + 1 ? character : evaluated(word.slice(index, end), lookup)
      index = end - 1
    } else result += character
    if (result.length > MAX_WORD_LENGTH) return UNKNOWN
  }
  return result
}

/** Evaluates `$NAME`, `${NAME}` and `${NAME:-default}`. Any other expansion is unknown. */
function evaluated(expansion: string, lookup: Lookup): string {
  const [, name = '', fallback] = /^\$\{?(\w+)(?::?-([^$`]*))?\}?$/.exec(expansion) ?? []
  if (fallback === undefined) return lookup(name) ?? UNKNOWN
  return lookup(name) || expand(fallback.replace(/\}$/, ''))
}

function endOfExpansion(text: string, start: number): number {
  const next = text[start + 1]
  let closing: number
  if (text[start] === '`') closing = text.indexOf('`', start + 1)
  else if (next === '{') closing = closingBrace(text, start + 2)
  else if (next === '(') closing = closingBrace(text, start + 2, '()')
  else
    return start + 1 + (/^([\d@*]|\w*)/.exec(text.slice(start + 1, start + 200))?.[0].length ?? 0)
  return closing === -1 ? text.length : closing + 1
}

function endOfWord(text: string, start: number, separators: string): number {
  let quote = ''
  let index = start
  while (index < text.length && (quote !== '' || !separators.includes(text[index]!))) {
    const character = text[index]!
    if (character === quote) quote = ''
    else if (quote === '' && (character === '"' || character === "'")) quote = character
    else if (quote !== "'" && character === '\\') index++
    else if (quote !== "'" && (character === '$' || character === '`')) {
      index = endOfExpansion(text, index) - 1
    }
    index++
  }
  return index
}
