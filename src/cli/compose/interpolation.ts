// Compose's variables: references such as ${NAME:-default}, and the files that define variables.
import { MAX_FILE_BYTES, refusal } from './values.ts'

export type Lookup = (name: string) => string | undefined

/** The value of a variable, and the line that sets it. */
export interface Variable {
  readonly value: string
  readonly place: string
}

const MAX_DEPTH = 20
const INVALID = 'a reference to a variable is not valid; write $$ for a dollar sign'
const BRACED = /^([A-Za-z_]\w*)(?:(:?)([-+?])|$)/

/**
 * Replaces the references in a text. A variable that is not set and has no default counts as empty,
 * and is reported to `unset`. Throws `UsageError`.
 */
export function interpolate(
  text: string,
  lookup: Lookup,
  place: string,
  unset?: (name: string) => void,
  depth = 0,
): string {
  if (depth > MAX_DEPTH) throw refusal(place, `\${…} is nested more than ${MAX_DEPTH} times`)
  const resolve = (reference: string) => {
    const [head, name = '', colon, operator] = BRACED.exec(reference) ?? []
    if (head === undefined) throw refusal(place, INVALID)
    const value = lookup(name)
    const isSet = value !== undefined && !(colon && value === '')
    const rest = () => interpolate(reference.slice(head.length), lookup, place, unset, depth + 1)
    if (operator === '+') return isSet ? rest() : ''
    if (isSet) return value
    if (operator === '-') return rest()
    if (operator === '?') throw refusal(place, `the variable ${name} must be set`)
    unset?.(name)
    return ''
  }
  const references = /\$(?:[${]|[A-Za-z_]\w*)/g
  let result = ''
  let end = 0
  for (let found = references.exec(text); found !== null; found = references.exec(text)) {
    result += text.slice(end, found.index)
    end = references.lastIndex
    if (found[0] === '${') {
      const closing = endOfReference(text, end)
      if (closing === -1) throw refusal(place, INVALID)
      result += resolve(text.slice(end, closing))
      end = closing + 1
      references.lastIndex = end
    } else result += found[0] === '$$' ? '$' : resolve(found[0].slice(1))
    if (result.length > MAX_FILE_BYTES) {
      throw refusal(place, `the value grows to more than ${MAX_FILE_BYTES} characters`)
    }
  }
  return result + text.slice(end)
}

/**
 * Returns the index of the `}` that ends a reference, or -1. Compose overlooks the character after
 * each `{`, and takes the last `}` of the line if the braces do not pair up.
 */
function endOfReference(text: string, start: number): number {
  let last = -1
  let depth = 1
  for (let index = start; index < text.length && text[index] !== '\n'; index++) {
    if (text[index] === '}') {
      last = index
      if (--depth === 0) break
    } else if (text[index] === '{') {
      depth++
      if (text[++index] === '}') last = index
    }
  }
  return last === -1 ? closingBrace(text, start) : last
}

/** Returns the index of the `}` that closes the brace before `start`, or -1. */
function closingBrace(text: string, start: number): number {
  let depth = 1
  for (let index = start; index < text.length; index++) {
    if (text[index] === '{') depth++
    else if (text[index] === '}' && --depth === 0) return index
  }
  return -1
}

const ASSIGNMENT = /^(?:export[ \t]+)?([\p{L}\p{N}_.[\]-]+)[ \t]*(?:([=:])[ \t]*|$)/u
const ESCAPE = /\\(?:[abfnrtv$"\\]|0[0-3][0-7]{2})/g
const ESCAPES = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v', $: '$$' }

/**
 * Adds `.env` or an `env_file` to `variables`. References are looked up with `lookup`, and then
 * among `variables`. With `isRaw`, values stay as they are written. Throws `UsageError`.
 */
export function parseEnvFile(
  text: string,
  path: string,
  lookup: Lookup,
  variables: Map<string, Variable>,
  isRaw = false,
): void {
  const known: Lookup = (name) => lookup(name) ?? variables.get(name)?.value
  const lines = text.split('\n')
  for (let index = 0; index < lines.length; index++) {
    const place = `${path} line ${index + 1}`
    const line = lines[index]!.trimStart()
    if (line === '' || line.startsWith('#')) continue
    const [head, name = '', sign] = ASSIGNMENT.exec(line) ?? []
    if (head === undefined) throw refusal(place, 'expected NAME=VALUE')
    const written = line.slice(head.length)
    const quote = written[0]
    let value: string | undefined
    if (sign === undefined) value = lookup(name)
    else if (isRaw) value = line.slice(head.trimEnd().length)
    else if (quote === '"' || quote === "'") {
      const parts = [written.slice(1)]
      while (closingQuote(parts.at(-1)!, quote) === -1) {
        if (++index === lines.length) throw refusal(place, `the value has no closing ${quote}`)
        parts.push(lines[index]!)
      }
      const whole = parts.join('\n')
      const end = closingQuote(whole, quote)
      const inner = whole.slice(0, end)
      value =
        quote === '"'
          ? interpolate(inner.replace(ESCAPE, unescaped), known, place)
          : inner.replaceAll("\\'", "'")
      // Another assignment may follow on the same line.
      const rest = whole.slice(end + 1).trimStart()
      if (ASSIGNMENT.test(rest)) lines[index--] = rest
    } else value = interpolate(written.split(' #', 1)[0]!.trimEnd(), known, place)
    if (value !== undefined) variables.set(name, { value, place })
  }
}

function unescaped(sequence: string): string {
  const code = sequence.slice(1)
  if (code.length > 1) return String.fromCharCode(Number.parseInt(code, 8))
  return Object(ESCAPES)[code] ?? code
}

function closingQuote(text: string, quote: string): number {
  for (let index = 0; index < text.length; index++) {
    if (text[index] === quote) return index
    if (text[index] === '\\') index++
  }
  return -1
}
