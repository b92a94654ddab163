import { DAY_MS, MINUTE_MS } from '../../config/keys/row.ts'
import { millisecondsOf } from './messages/time.ts'
import { type Message, type MessageName, typeOf } from './messages/types.ts'
import { invalid } from './status.ts'
import type { Labels } from './stored.ts'

// Checks of the fields that several resources have. They throw `StatusError`.

export const MIN_DEADLINE_SECONDS = 10
const MAX_DEADLINE_SECONDS = 600
const MAX_LABELS = 64
const LABEL_KEY = /^[\p{Ll}\p{Lo}][\p{Ll}\p{Lo}\p{N}_-]{0,62}$/u
const LABEL_VALUE = /^[\p{Ll}\p{Lo}\p{N}_-]{0,63}$/u
const MAX_SHOWN = 100

export function labelsOf(labels: ReadonlyMap<string, string>): Labels {
  if (labels.size > MAX_LABELS) throw outOfRange('the number of labels', labels.size, 0, MAX_LABELS)
  for (const [key, value] of labels) {
    if (LABEL_KEY.test(key) && LABEL_VALUE.test(value)) continue
    throw invalid(
      `You have passed an invalid argument to the service (argument=labels, key=${shortenText(key)}). ` +
        'Keys and values have up to 63 lowercase letters, digits, underscores and hyphens, and ' +
        'keys begin with a letter.',
    )
  }
  return Object.fromEntries(labels)
}

export function mapOf(labels: Labels): ReadonlyMap<string, string> {
  return new Map(Object.entries(labels))
}

export function durationIn(
  field: string,
  duration: Message<'Duration'>,
  minMs: number,
  maxMs: number,
): number {
  const ms = millisecondsOf(duration)
  if (duration.nanos < 0 || duration.nanos >= 1e9 || ms < minMs || ms > maxMs) {
    throw outOfRange(field, `${ms / 1_000}s`, `${minMs / 1_000}s`, `${maxMs / 1_000}s`)
  }
  return ms
}

export function retentionOf(duration: Message<'Duration'>): number {
  return durationIn('message_retention_duration', duration, 10 * MINUTE_MS, 31 * DAY_MS)
}

/** Returns the seconds of an ack deadline, or throws if they are out of range. */
export function checkDeadline(field: string, seconds: number, min = MIN_DEADLINE_SECONDS): number {
  if (seconds >= min && seconds <= MAX_DEADLINE_SECONDS) return seconds
  throw outOfRange(field, seconds, min, MAX_DEADLINE_SECONDS)
}

export function outOfRange<Value extends string | number>(
  field: string,
  value: Value,
  min: Value,
  max: Value,
): Error {
  return invalid(
    `The value for ${field} is out of bounds. You passed ${value} in the request, but the value ` +
      `must be between ${min} and ${max}.`,
  )
}

/** Cuts text from a request to a length that fits into an error message. */
export function shortenText(text: string): string {
  return text.length > MAX_SHOWN ? `${text.slice(0, MAX_SHOWN)}...` : text
}

/**
 * Returns `current` with the fields of `given` that the mask names. A path may be in camel case,
 * as some clients send it, and may lead into a message.
 */
export function applyFieldMask<Name extends MessageName>(
  type: Name,
  current: Message<Name>,
  given: Message<Name>,
  mask: Message<'FieldMask'> | undefined,
  mutable: readonly (keyof Message<Name>)[],
): { readonly merged: Message<Name>; readonly fields: ReadonlySet<PropertyKey> } {
  const request = `Update${type}Request`
  if (mask === undefined || mask.paths.length === 0) {
    throw invalid(
      `The update_mask in the ${request} must be set, and must contain a non-empty paths list.`,
    )
  }
  const fields = new Set<PropertyKey>()
  let merged: unknown = current
  for (const path of new Set(mask.paths)) {
    const refusal = (reason: string) =>
      invalid(`Invalid update_mask provided in the ${request}: '${shortenText(path)}' ${reason}.`)
    const steps = shortenText(path)
      .replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase())
      .split('.')
    merged = copied(type, merged, given, steps)
    if (merged === undefined) throw refusal(`is not a known ${type} field`)
    const field = mutable.find((each) => each === steps[0])
    if (field === undefined) throw refusal('is not mutable')
    fields.add(field)
  }
  // The cast is safe, because each field comes from one of two messages of this type.
  return { merged: merged as Message<Name>, fields }
}

/** Returns `into` with the field at `path` taken from `from`, or undefined for an unknown path. */
function copied(name: MessageName, into: unknown, from: unknown, path: readonly string[]): unknown {
  const { fields, defaults } = typeOf(name)
  const [first, ...rest] = path
  const field = fields.find((each) => each.name === first)
  if (field === undefined) return undefined
  const target: Record<string, unknown> = Object.assign({}, defaults, into)
  const source: Record<string, unknown> = Object.assign({}, defaults, from)
  let value = source[field.name]
  if (rest.length > 0 && field.kind !== 'unserved') {
    if (field.kind !== 'message' || field.isRepeated) return undefined
    value = copied(field.of.name, target[field.name], value, rest)
    if (value === undefined) return undefined
  }
  for (const other of fields) {
    const isReplaced =
      value !== undefined && field.oneof !== undefined && other.oneof === field.oneof
    if (isReplaced) target[other.name] = defaults[other.name]
  }
  target[field.name] = value
  return target
}
