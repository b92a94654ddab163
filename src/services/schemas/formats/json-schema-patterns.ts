import { compileRe2, type RE2JS, RE2JSException } from '../../../base/re2.ts'
import { withoutLookahead } from './json-schema-lookahead.ts'
import type { Steps } from './json-schema-steps.ts'

/** What compiling costs, in steps of a comparison. */
const STEPS_PER_INSTRUCTION = 20
const STEPS_PER_CHARACTER = 20
/** The cost of a Unicode class, or of a range beyond ASCII, whose case may have to be folded. */
const STEPS_PER_WIDE_CLASS = 15_000
const WIDE_CLASSES = /\\p|-(?:\\[xu]|[^\0-\x7f])/gi
/** A match costs the text's length times the pattern's instructions, divided by this, in steps. */
const MATCHING_PER_STEP = 10
/** The limit on the instructions of all compiled patterns in the cache. */
const MAX_KEPT = 200_000

/** The spaces U+2000 to U+200A, listed one by one, since `compileRe2` allows only few ranges. */
const EM_SPACES = String.fromCharCode(...Array.from({ length: 11 }, (_, index) => 0x2000 + index))
const SPACES = String.raw`\t-\r \x{a0}\x{1680}${EM_SPACES}\x{2028}\x{2029}\x{202f}\x{205f}\x{3000}\x{feff}`
const ANY = String.raw`\s\S`
const TOKENS = /\\ud[89ab][\da-f]{2}\\ud[c-f][\da-f]{2}|\\u[\da-f]{4}|\\u\{[\da-f]{1,6}\}|\\?./gis

/** A pattern matches if all of `wanted` do, and none of `unwanted`. */
interface Program {
  readonly wanted: readonly RE2JS[]
  readonly unwanted: readonly RE2JS[]
  readonly size: number
}

/** Matches the patterns of schemas with RE2, which never backtracks. */
export class Patterns {
  readonly #compiled = new Map<string, Program | undefined>()
  #kept = 0

  /**
   * Tests a pattern. Returns undefined if RE2 cannot run it: it is huge, or has backreferences, or
   * lookaround other than lookahead right after its `^`.
   */
  matches(pattern: string, text: string, steps: Steps): boolean | undefined {
    if (!this.#compiled.has(pattern)) this.#compile(pattern, steps)
    const program = this.#compiled.get(pattern)
    steps.take(1 + (text.length * (program?.size ?? 0)) / MATCHING_PER_STEP)
    const isFound = (part: RE2JS) => part.matcher(text).find()
    return program?.wanted.every(isFound) && !program.unwanted.some(isFound)
  }

  #compile(pattern: string, steps: Steps): void {
    const wide = pattern.match(WIDE_CLASSES)?.length ?? 0
    steps.take(pattern.length * STEPS_PER_CHARACTER + wide * STEPS_PER_WIDE_CLASS)
    const program = compiled(pattern, steps)
    const size = program?.size ?? 0
    this.#kept += size
    if (this.#kept > MAX_KEPT) {
      this.#compiled.clear()
      this.#kept = size
    }
    this.#compiled.set(pattern, program)
  }
}

/** Whether no text matches both, as far as their literal beginnings tell. */
export function areDisjoint(left: string, right: string): boolean {
  const [one, other] = [prefixOf(left), prefixOf(right)]
  return !one.startsWith(other) && !other.startsWith(one)
}

function prefixOf(pattern: string): string {
  if (pattern.includes('|')) return ''
  const [, literal = '', repetition] = /^\^([\w:/@-]*)([*?{])?/.exec(pattern) ?? []
  return repetition === undefined ? literal : literal.slice(0, -1)
}

function compiled(pattern: string, steps: Steps): Program | undefined {
  let size = 0
  const compile = (part: string) => {
    const program = compileRe2(translated(part))
    size += program.programSize()
    steps.take(program.programSize() * STEPS_PER_INSTRUCTION)
    return program
  }
  try {
    const { wanted, unwanted } = withoutLookahead(pattern)
    return { wanted: wanted.map(compile), unwanted: unwanted.map(compile), size }
  } catch (error) {
    if (error instanceof RE2JSException) return undefined
    throw error
  }
}

/** Translates a pattern from ECMAScript's syntax to RE2's, where the two differ. */
function translated(pattern: string): string {
  const tokens = pattern.match(TOKENS) ?? []
  const result: string[] = []
  /** Where the characters of the open class begin in the result. */
  let classStart: number | undefined
  for (const token of tokens) {
    if (token.startsWith('\\u') && token.length > 2) result.push(codePoint(token))
    else if (classStart === undefined) {
      result.push(OUTSIDE_CLASSES.get(token) ?? token)
      if (token === '[') classStart = result.length
    } else if (token === ']') {
      const inside = result.splice(classStart).join('')
      result.push(inside === '^' ? ANY : inside || `^${ANY}`, ']')
      classStart = undefined
    } else result.push(INSIDE_CLASSES.get(token) ?? token)
  }
  return result.join('')
}

const OUTSIDE_CLASSES = new Map([
  // Without escapes, `.{1,1000}` stays below the limit of `compileRe2`.
  ['.', '[^\n\r\u2028\u2029]'],
  ['\\s', `[${SPACES}]`],
  ['\\S', `[^${SPACES}]`],
])
const INSIDE_CLASSES = new Map([
  ['[', '\\['],
  ['\\b', '\\x08'],
  ['\\s', SPACES],
])

function codePoint(token: string): string {
  const units = (token.match(/[\da-f]+/gi) ?? []).map((hex) => Number.parseInt(hex, 16))
  const code = units.length === 1 ? units[0] : String.fromCharCode(...units).codePointAt(0)
  return `\\x{${code?.toString(16)}}`
}
