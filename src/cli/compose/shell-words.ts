// Splits shell text into words, and removes their quotes. Nothing is run.
import { closingBrace, type Lookup } from './interpolation.ts'

/** Stands for a part of a word that only a running shell would know, such as `$(hostname)`. */
export const UNKNOWN = '\u0000'
/** The word that ends a command. It stands for a new line, `;`, `&&`, `|` and the like. */
export const END = ';'
const MAX_WORD_LENGTH = 65_536

/**
 * Splits a script into words that still have their quotes. `END`, `>`, `>>` and `<<` are words of
 * their own. The text of a here-document becomes the word after `<<`, in quotes. `<` stands for any
 * other redirection.
 */
export function rawWords(script: string): string[] {
  const words: string[] = []
  /** The indexes of the words that name the ends of here-documents that start on the next line. */
  const documents: number[] = []
  let index = 0
  while (index < script.length) {
    const character = script[index]!
    const operator = /^(<<-?|\d?(>[>&]?|<))/.exec(script.slice(index, index + 3))?.[0]
    if (character === ' ' || character === '\t') index++
    else if (script.startsWith('\\\n', index)) index += 2
    else if (character === '#') index = endOfLine(script, index)
    else if (operator !== undefined) {
      index += operator.length
      if (operator.startsWith('<<') && script[index] !== '<') documents.push(words.length + 1)
      words.push(/^(>>?|<<-?)$/.test(operator) ? operator.replace('-', '') : '<')
    } else if ('\n;&|'.includes(character)) {
      words.push(END)
      index++
      if (character !== '\n') continue
      for (const at of documents.splice(0)) index = takeDocument(script, index, words, at)
    } else {
      const end = endOfWord(script, index, ' \t\n;&|<>')
      const word = script.slice(index, end)
      // The parentheses of a subshell are dropped.
      const isWhole = word === '()' || word.includes('(', 1)
      words.push(isWhole ? word : word.replace(/^\(|\)$/g, ''))
      index = end
    }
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

function endOfLine(text: string, start: number): number {
  const end = text.indexOf('\n', start)
  return end === -1 ? text.length : end
}

/** Puts the here-document at `start` in place of the word that names its end. Returns its end. */
function takeDocument(script: string, start: number, words: string[], at: number): number {
  const mark = words[at] ?? ''
  const lastLine = expand(mark)
  let end = start
  while (end < script.length && script.slice(end, endOfLine(script, end)).trim() !== lastLine) {
    end = endOfLine(script, end) + 1
  }
  const special = mark === lastLine ? /"/g : /["\\$`]/g
  words[at] = `"${script.slice(start, end).replace(special, '\\$&')}"`
  return endOfLine(script, end)
}
