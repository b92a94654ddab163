import { isUtf8 } from 'node:buffer'

export interface SchemaMismatch {
  /** Names the field and the cause. It may quote the record. */
  readonly message: string
  /** A message for logs, which quotes only the schema. */
  readonly withoutData: string
}

/** Counts the work of checks, which is the same on every machine. */
export interface StepCounter {
  steps: number
}

/** The way to a value: names of fields and indexes in lists, outermost first. */
export type FieldPath = readonly (string | number)[]

/** Ends the check of binary data. The message has nothing of the data. */
export class MismatchError extends Error {}

const MAX_SHOWN_STEPS = 20
/** Up to this length, a loop is faster than a call into Node. */
const SHORT_BYTES = 64

export function mismatchAt(path: FieldPath, cause: string): SchemaMismatch {
  const message = withField(path, cause, MAX_SHOWN_STEPS)
  return { message, withoutData: message }
}

/** Puts the field before the cause, as in `field items[0].sku: it is missing`. */
export function withField(path: FieldPath, cause: string, maxSteps = Infinity): string {
  const field = path
    .slice(0, maxSteps)
    .map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`))
    .join('')
    .replace(/^\./, '')
  return field === '' ? cause : `field ${field}${path.length > maxSteps ? '…' : ''}: ${cause}`
}

export function requireUtf8(bytes: Uint8Array, start: number, end: number): void {
  let at = start
  if (end - start <= SHORT_BYTES) while (at < end && bytes[at]! < 128) at++
  if (at < end && !isUtf8(bytes.subarray(at, end)))
    throw new MismatchError('the string is not UTF-8')
}
