export interface Property {
  readonly key: string
  readonly value: string
  /** Line of the file on which the property starts, counted from 1. */
  readonly line: number
}

/**
 * Thrown if a text is not a valid Java properties file. The message contains the line, if it is
 * about one.
 */
export class PropertiesError extends Error {
  override readonly name = 'PropertiesError'
}

const BLANK = /[ \t\f]/
const ESCAPES: ReadonlyMap<string, string> = new Map([
  ['t', '\t'],
  ['n', '\n'],
  ['r', '\r'],
  ['f', '\f'],
])

/**
 * Parses Java properties like java.util.Properties.load: the separator is `=`, `:` or white space,
 * a backslash at the end of a line continues it, `#` and `!` start comments, `\uXXXX` and the
 * letter escapes are resolved, and any other escaped character stands for itself. Returns repeated
 * keys repeatedly; the last one counts.
 */
export function parseProperties(text: string): Property[] {
  // A NUL suggests UTF-16 without a byte order mark, where every key would be ignored as unknown.
  if (text.includes('\0')) throw new PropertiesError('is not UTF-8 text; save it in that encoding')
  const properties: Property[] = []
  for (const { content, line } of logicalLines(text)) {
    // `lenientText` puts this character in place of an undecodable byte.
    if (content.includes('\ufffd')) {
      throw new PropertiesError(`line ${line} is not valid UTF-8; save the file as UTF-8`)
    }
    properties.push(parseLine(content, line))
  }
  return properties
}

interface LogicalLine {
  readonly content: string
  readonly line: number
}

function* logicalLines(text: string): Generator<LogicalLine> {
  let content = ''
  let first = 0
  let line = 0
  let continued = false
  for (const natural of text.replace(/^\uFEFF/, '').split(/\r\n|\r|\n/)) {
    line += 1
    const trimmed = natural.replace(/^[ \t\f]+/, '')
    // As in Java, a comment may also follow a line that contains only the backslash.
    if (content === '' && (/^[#!]/.test(trimmed) || (trimmed === '' && !continued))) continue
    if (content === '') first = line
    continued = endsWithOddBackslashes(trimmed)
    content += continued ? trimmed.slice(0, -1) : trimmed
    if (continued) continue
    if (content !== '') yield { content, line: first }
    content = ''
  }
  if (content !== '') yield { content, line: first }
}

function endsWithOddBackslashes(text: string): boolean {
  const backslashes = /(?<!\\)\\*$/.exec(text)?.[0].length ?? 0
  return backslashes % 2 === 1
}

function parseLine(content: string, line: number): Property {
  let end = 0
  while (end < content.length && !isSeparator(content[end])) {
    end += content[end] === '\\' ? 2 : 1
  }
  let start = end
  const skipBlanks = () => {
    while (BLANK.test(content[start] ?? '')) start += 1
  }
  skipBlanks()
  if (content[start] === '=' || content[start] === ':') start += 1
  skipBlanks()
  return {
    key: resolveEscapes(content.slice(0, end), line),
    value: resolveEscapes(content.slice(start), line),
    line,
  }
}

function isSeparator(character: string | undefined): boolean {
  return character === '=' || character === ':' || BLANK.test(character ?? '')
}

function resolveEscapes(text: string, line: number): string {
  if (!text.includes('\\')) return text
  return text.replace(/\\(u[0-9a-fA-F]{4}|[\s\S]|$)/g, (_, escaped: string) => {
    if (escaped.length === 5) return String.fromCharCode(Number.parseInt(escaped.slice(1), 16))
    if (escaped === 'u')
      throw new PropertiesError(`line ${line}: \\u needs four hexadecimal digits`)
    return ESCAPES.get(escaped) ?? escaped
  })
}
