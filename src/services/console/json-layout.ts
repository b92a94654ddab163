export interface JsonPart {
  readonly text: string
  /** The kind of token, for its colour. Brackets, commas and spaces have none. */
  readonly kind?: 'name' | 'string' | 'literal'
}

/** Matches one token: a string (with the colon of a name), a bracket, a comma or a literal. */
const TOKEN = /("(?:[^"\\]|\\.)*")(\s*:)?|[[\]{},]|[^\s"[\]{},:]+/g
const INDENT = '  '
/** Indentation stops at this depth, or 64 KiB of brackets would become 2 GB of spaces. */
const DEEPEST_INDENT = 50

/**
 * Returns valid JSON with one member per line. Works on the text, because a number that
 * JavaScript parses may lose digits.
 */
export function layOutJson(text: string): readonly JsonPart[] {
  const parts: JsonPart[] = []
  let depth = 0
  let previous = ''
  const newLine = () => parts.push({ text: `\n${INDENT.repeat(Math.min(depth, DEEPEST_INDENT))}` })
  for (const [token, string, colon] of text.matchAll(TOKEN)) {
    const closes = token === ']' || token === '}'
    if (closes) depth--
    const opened = previous === '[' || previous === '{'
    if (closes ? !opened : opened || previous === ',') newLine()
    if (string !== undefined && colon !== undefined) {
      parts.push({ text: string, kind: 'name' }, { text: ': ' })
    } else if (string !== undefined) parts.push({ text: string, kind: 'string' })
    else if (/^[[\]{},]$/.test(token)) parts.push({ text: token })
    else parts.push({ text: token, kind: 'literal' })
    if (token === '[' || token === '{') depth++
    previous = token
  }
  return parts
}
