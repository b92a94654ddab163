// Reads the words of a script: quotes, expansions and braces.
import { type Node, OutsideGrammar, type Part, type Word } from './syntax.ts'

export const WORD_END = ' \t\n;&|<>()'
const MAX_BRACE_WORDS = 10_000
const OTHER: Part = { kind: 'other', isQuoted: false }
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '\r', '\\': '\\' }

/** Replaces `\n`, `\t`, `\r` and `\\`. Returns undefined if the text has another escape. */
export function unescaped(text: string): string | undefined {
  if (text.replace(/\\[ntr\\]/g, '').includes('\\')) return undefined
  return text.replace(/\\(.)/g, (_, letter: string) => ESCAPES[letter]!)
}

export abstract class WordParser {
  protected readonly text: string
  protected at = 0
  protected line: number

  constructor(text: string, line = 1) {
    this.text = text
    this.line = line
  }

  /** Reads commands up to a closing word or bracket. */
  protected abstract list(): Node
  /** Reads the commands between backticks. */
  protected abstract inner(text: string): Node

  /** Returns the match of a sticky pattern at this position. */
  protected peek(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.at
    return pattern.exec(this.text)
  }

  protected take(wanted: RegExp | string): string | undefined {
    const isText = typeof wanted === 'string'
    if (isText && !this.text.startsWith(wanted, this.at)) return undefined
    const found = isText ? wanted : this.peek(wanted)?.[0]
    for (const character of found ?? '') if (character === '\n') this.line++
    this.at += found?.length ?? 0
    return found
  }

  protected expect(wanted: RegExp | string): string {
    const found = this.take(wanted)
    if (found === undefined) throw new OutsideGrammar('this syntax', this.line)
    return found
  }

  /** Reads up to one of the characters `ends`. With `nesting`, those in brackets do not count. */
  protected word(ends = WORD_END, isQuoted = false, nesting = false): Part[] {
    const parts: Part[] = []
    let depth = 0
    const add = (text: string, quoted: boolean) => {
      const last = parts.at(-1)
      const joins = last?.kind === 'text' && last.isQuoted === quoted
      if (joins) parts.pop()
      parts.push({ kind: 'text', text: joins ? last.text + text : text, isQuoted: quoted })
    }
    while (this.at < this.text.length) {
      const character = this.text[this.at]!
      if (depth === 0 && ends.includes(character)) break
      this.take(character)
      if (character === '\\') {
        const next = this.take(/./sy) ?? ''
        const isEscape = !isQuoted || `$\`\\${ends}`.includes(next)
        if (next !== '\n') add(isEscape ? next : `\\${next}`, true)
      } else if (character === "'" && !isQuoted) add(this.expect(/[^']*'/y).slice(0, -1), true)
      else if (character === '"' && ends !== '') {
        const inner = this.word('"', true)
        this.expect('"')
        if (inner.length === 0) add('', true)
        parts.push(...inner)
      } else if (character === '`') {
        const text = this.expect(/(?:[^`\\]|\\.)*`/sy).slice(0, -1)
        if (text.includes('\\"')) throw new OutsideGrammar('this syntax', this.line)
        parts.push({
          kind: 'output',
          body: this.inner(text.replace(/\\([$`\\])/g, '$1')),
          isQuoted,
        })
      } else if (character === '$') parts.push(this.#expansion(isQuoted))
      else {
        if (nesting && '()'.includes(character)) depth += character === '(' ? 1 : -1
        add(character, isQuoted)
      }
    }
    return parts
  }

  /** Reads up to `))`, or up to `;` in the head of a loop. */
  protected arithmetic(end = '))'): Word {
    const text = this.word(end, true, true)
    this.expect(end)
    return text
  }

  protected enclosed(): Node {
    const body = this.list()
    this.expect(')')
    return body
  }

  #expansion(isQuoted: boolean): Part {
    if (this.take('((')) return { kind: 'arithmetic', text: this.arithmetic(), isQuoted }
    if (this.take('(')) return { kind: 'output', body: this.enclosed(), isQuoted }
    if (this.take('{')) return this.#braced(isQuoted)
    if (!isQuoted && this.take("'")) {
      const text = unescaped(this.expect(/(?:[^'\\]|\\.)*'/sy).slice(0, -1))
      return text === undefined ? OTHER : { kind: 'text', text, isQuoted: true }
    }
    if (this.peek(isQuoted ? /\[/y : /["[]/y)) return OTHER
    const name = this.take(/[A-Za-z_]\w*|[\d@*#?$!-]/y)
    if (name === undefined) return { kind: 'text', text: '$', isQuoted }
    return { kind: 'parameter', prefix: '', name, operator: '', operands: [], isQuoted }
  }

  #braced(isQuoted: boolean): Part {
    const prefix = this.take(/[#!](?=[\w@])/y) ?? ''
    const name = this.expect(/[A-Za-z_]\w*|\d+|[@*#?$!-]/y)
    const index = this.take('[') ? this.word(']') : undefined
    if (index !== undefined) this.expect(']')
    const operator = this.take(/:?[-+=?]|##?|%%?|\/[/#%]?|\^\^|,,|:|[@*](?=\})/y) ?? ''
    const separator = operator === ':' ? ':' : operator.startsWith('/') ? '/' : ''
    // Quotes around the whole do not make a pattern literal.
    const operands = [this.word(`}${separator}`, isQuoted && /[-+=?]/.test(operator))]
    if (separator !== '' && this.take(separator)) operands.push(this.word('}'))
    this.expect('}')
    if (/^(\^\^|,,|)$/.test(operator) && operands[0]!.length > 0) return OTHER
    return { kind: 'parameter', prefix, name, index, operator, operands, isQuoted }
  }
}

/** Expands `{a,b}` and `{1..9}`. Braces that nest, or hold quotes or expansions, are unknown. */
export function braceWords(word: Word): Word[] {
  const plain = word.map((it) => (it.kind === 'text' && !it.isQuoted ? it.text : '_')).join('')
  const inside = plain.slice(plain.indexOf('{') + 1, plain.lastIndexOf('}') + 1)
  if (!plain.includes('{') || !/,|\.\./.test(inside)) return [word]
  let words: Word[] = [[]]
  for (const part of word) {
    const isPlain = part.kind === 'text' && !part.isQuoted
    for (const piece of isPlain ? part.text.split(/(\{[^{}]*\})/) : [undefined]) {
      if (piece === '') continue
      const choices = piece === undefined ? [part] : choicesOf(piece)
      if (words.length * choices.length > MAX_BRACE_WORDS) return [[OTHER]]
      words = words.flatMap((start) => choices.map((choice) => [...start, choice]))
    }
  }
  return words
}

function choicesOf(piece: string): Part[] {
  const partOf = (text: string): Part => ({ kind: 'text', text, isQuoted: false })
  if (!/[{}]/.test(piece)) return [partOf(piece)]
  if (/^\{[^{}]*\}$/.test(piece) && piece.includes(',')) {
    return piece.slice(1, -1).split(',').map(partOf)
  }
  const [, first = '', last = ''] = /^\{(\d{1,4})\.\.(\d{1,4})\}$/.exec(piece) ?? []
  if (first === '') return [OTHER]
  const width = /^0\d/.test(first) || /^0\d/.test(last) ? Math.max(first.length, last.length) : 0
  const distance = Number(last) - Number(first)
  return Array.from({ length: Math.abs(distance) + 1 }, (_, step) =>
    partOf(String(Number(first) + step * Math.sign(distance)).padStart(width, '0')),
  )
}
