import { countWithNoun } from '../../../base/plural.ts'
import { validationError } from './errors.ts'

export interface Bounds {
  readonly min?: number
  readonly max?: number
}

const MAX_VIOLATIONS = 10
const MAX_SHOWN_LENGTH = 4_096
const MAX_SHOWN_ITEMS = 1_000

/** Collects the constraints that a request violates, worded as AWS words them. */
export class Violations {
  /** The member names and list positions (from 1) that lead to the value being read. */
  readonly path: (string | number)[] = []
  readonly #messages: string[] = []

  /** Sets `path` for the next violation. */
  at(...path: readonly (string | number)[]): this {
    this.path.splice(0, Infinity, ...path)
    return this
  }

  add(value: unknown, constraint: string): void {
    if (this.#messages.length >= MAX_VIOLATIONS) return
    const place = this.path
      .map((step) =>
        typeof step === 'number' ? `${step}.member` : step.charAt(0).toLowerCase() + step.slice(1),
      )
      .join('.')
    this.#messages.push(`${named(value)} at '${place}' failed to satisfy constraint: ${constraint}`)
  }

  checkLength(value: unknown, length: number, { min, max }: Bounds): void {
    if (min !== undefined && length < min) this.add(value, atLeast(min))
    if (max !== undefined && length > max) this.add(value, atMost(max))
  }

  /** Adds one violation for the whole collection if any of its texts has a wrong length. */
  checkLengths(
    collection: unknown,
    subject: string,
    texts: readonly string[],
    { min, max }: Required<Bounds>,
  ): void {
    if (texts.every(({ length }) => length >= min && length <= max)) return
    this.add(collection, `${subject} must satisfy constraint: [${atMost(max)}, ${atLeast(min)}]`)
  }

  throwIfAny(): void {
    const { length } = this.#messages
    if (length === 0) return
    const count = countWithNoun(length, 'validation error')
    throw validationError(`${count} detected: ${this.#messages.join('; ')}`)
  }
}

const atLeast = (min: number) => `Member must have length greater than or equal to ${min}`
const atMost = (max: number) => `Member must have length less than or equal to ${max}`

export function shortenText(text: string): string {
  return text.length > MAX_SHOWN_LENGTH ? `${text.slice(0, MAX_SHOWN_LENGTH)}...` : text
}

function named(value: unknown): string {
  if (value === null) return 'Value null'
  const hasStructures = Array.isArray(value) && value.some((item) => typeof item === 'object')
  return hasStructures ? 'Value' : `Value '${shortenText(shown(value))}'`
}

/** Formats a value as Java prints it, since AWS's messages do. */
function shown(value: unknown): string {
  if (value instanceof Uint8Array) {
    return `java.nio.HeapByteBuffer[pos=0 lim=${value.length} cap=${value.length}]`
  }
  if (value instanceof Map) {
    const entries = [...value].slice(0, MAX_SHOWN_ITEMS)
    return `{${entries.map(([key, each]) => `${key}=${each}`).join(', ')}}`
  }
  if (!Array.isArray(value)) return String(value)
  return `[${value.slice(0, MAX_SHOWN_ITEMS).join(', ')}]`
}
