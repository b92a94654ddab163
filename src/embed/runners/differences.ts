import { shortLine } from '../contract/failure-text.ts'
import { classOf } from '../options/checked-options.ts'

/** The equality of the test runner, which knows its `expect.any` and the like. */
export type Equals = (actual: unknown, expected: unknown) => boolean

export interface Difference {
  readonly path: string
  readonly expected: unknown
  readonly actual: unknown
}

/** The levels at which the actual objects may have more fields than the expected ones. */
export type Leniency = 'nowhere' | 'at the top' | 'everywhere'

type Fields = Readonly<Record<string, unknown>>

export class Comparison {
  readonly differences: Difference[] = []
  /** Number of fields that are as expected. */
  matches = 0
  readonly #equals: Equals

  constructor(equals: Equals) {
    this.#equals = equals
  }

  compare(path: string, actual: unknown, expected: unknown, leniency: Leniency = 'nowhere'): void {
    const inner = leniency === 'everywhere' ? leniency : 'nowhere'
    if (isMatcher(expected)) {
      const sample = containedSample(expected)
      if (sample === undefined || !isFields(actual) || this.#equals(actual, expected)) {
        this.#leaf(path, actual, expected)
      } else
        this.#explained(path, actual, expected, () =>
          this.compare(path, actual, sample, 'at the top'),
        )
    } else if (Array.isArray(actual) && Array.isArray(expected)) {
      if (actual.length !== expected.length) this.#leaf(path, actual, expected)
      else
        expected.forEach((each, at) => void this.compare(`${path}[${at}]`, actual[at], each, inner))
    } else if (isFields(actual) && isFields(expected)) {
      const names = Object.keys(leniency === 'nowhere' ? { ...expected, ...actual } : expected)
      for (const name of names) {
        this.compare(`${path}.${name}`, own(actual, name), own(expected, name), inner)
      }
    } else this.#leaf(path, actual, expected)
  }

  /** Records a known difference: at the fields that `descend` finds, or else at `path`. */
  #explained(path: string, actual: unknown, expected: unknown, descend: () => void): void {
    const before = this.differences.length
    descend()
    if (this.differences.length === before) this.differences.push({ path, actual, expected })
  }

  #leaf(path: string, actual: unknown, expected: unknown): void {
    this.note(this.#equals(actual, expected), { path, actual, expected })
  }

  note(isAsExpected: boolean, difference: Difference): void {
    if (isAsExpected) this.matches++
    else this.differences.push(difference)
  }
}

/** Returns a value as one short line. */
export function valueText(value: unknown): string {
  return value === undefined ? '(nothing)' : shortLine(written(value, 0))
}

/** These two limits cut off what would not fit into a line anyway. */
const SHOWN_DEPTH = 8
const SHOWN_ITEMS = 40

function written(value: unknown, depth: number): string {
  if (depth > SHOWN_DEPTH) return '…'
  const each = (item: unknown) => written(item, depth + 1)
  if (typeof value === 'string') return JSON.stringify(value)
  if (typeof value === 'function') return value.name
  if (Buffer.isBuffer(value)) return `<${value.toString('hex', 0, SHOWN_ITEMS)}>`
  if (Array.isArray(value)) return `[${value.slice(0, SHOWN_ITEMS).map(each).join(',')}]`
  if (isMatcher(value)) return `${value}(${value.sample === undefined ? '' : each(value.sample)})`
  if (!isFields(value)) return String(value)
  const fields = Object.entries(value).slice(0, SHOWN_ITEMS)
  return `{${fields.map(([name, field]) => `${each(name)}:${each(field)}`).join(',')}}`
}

interface AsymmetricMatcher {
  readonly sample?: unknown
}

export function isMatcher(value: unknown): value is AsymmetricMatcher {
  return typeof Object(value).asymmetricMatch === 'function'
}

/** Reports whether it is `expect.any(String)`, `expect.stringContaining` or one of their kind. */
export function isTextMatcher(value: unknown): boolean {
  if (!isMatcher(value)) return false
  const { sample } = value
  return typeof sample === 'function' ? sample.name === 'String' : /^String/.test(String(value))
}

/** Returns the argument of `expect.objectContaining`. */
function containedSample(matcher: AsymmetricMatcher): Fields | undefined {
  const { sample } = matcher
  return String(matcher) === 'ObjectContaining' && isFields(sample) ? sample : undefined
}

function isFields(value: unknown): value is Fields {
  return classOf(value) === 'Object'
}

function own(fields: Fields, name: string): unknown {
  return Object.hasOwn(fields, name) ? fields[name] : undefined
}
