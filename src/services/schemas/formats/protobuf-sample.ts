import type { ExactJson } from '../../../base/json/exact-json.ts'
import { type Element, type Field, type Message, mapOf } from './proto-file.ts'
import { hasType } from './proto-wire.ts'
import { WRAPPER } from './protobuf-json-types.ts'
import { type Attempt, MAX_SAMPLE_DEPTH, SAMPLES, sampleWithinLimits } from './sample.ts'

const WELL_KNOWN: ReadonlyMap<string, ExactJson> = new Map<string, ExactJson>([
  ['google.protobuf.Timestamp', SAMPLES.timestamp],
  ['google.protobuf.Duration', '1.5s'],
  ['google.protobuf.FieldMask', 'name'],
  ['google.protobuf.Struct', { [SAMPLES.key]: SAMPLES.string }],
  ['google.protobuf.Value', SAMPLES.string],
  ['google.protobuf.ListValue', [SAMPLES.string]],
  // An `Any` stays empty, since the schema does not say which message it holds.
  ['google.protobuf.Any', {}],
])
const OF_SCALARS: ReadonlyMap<string, ExactJson> = new Map<string, ExactJson>([
  ['string', SAMPLES.string],
  ['bytes', 'AQ=='],
  ['bool', true],
  ['float', SAMPLES.fraction],
  ['double', SAMPLES.fraction],
])
const OF_KEYS: ReadonlyMap<string, string> = new Map([
  ['string', SAMPLES.key],
  ['bool', 'true'],
])

/** The messages and the repeated fields around a value. */
type Path = readonly (Message | Field)[]

/** Returns a message of the type, as the JSON that `valuesOfJson` reads. Throws `NoSample`. */
export function protobufSample(type: Message): string {
  return sampleWithinLimits((attempt) => messageOf(attempt, type, []))
}

/** Sets the first field of each oneof, and leaves out those that put a message inside itself. */
function messageOf(attempt: Attempt, type: Message, outer: Path): ExactJson | undefined {
  if (outer.length >= MAX_SAMPLE_DEPTH || outer.includes(type)) return undefined
  const path = [...outer, type]
  const wrapped = WRAPPER.test(type.fullName) ? type.fields[0] : undefined
  const wellKnown = wrapped ? itemOf(attempt, wrapped, path) : WELL_KNOWN.get(type.fullName)
  if (wellKnown !== undefined) return wellKnown
  const entries = new Map<Element, [string, ExactJson]>()
  for (const field of type.fields) {
    attempt.steps.take(1 + field.name.length)
    const isWanted = field.isRequired || outer.length < attempt.fullDepth
    if (!isWanted || !hasType(field) || entries.has(field.oneof ?? field)) continue
    const value = fieldOf(attempt, field, path)
    if (value !== undefined) entries.set(field.oneof ?? field, [field.name, value])
    else if (field.isRequired) return undefined
  }
  return Object.fromEntries(entries.values())
}

function fieldOf(attempt: Attempt, field: Field, outer: Path): ExactJson | undefined {
  if (field.label !== 'repeated') return itemOf(attempt, field, outer)
  const map = mapOf(field)
  const item = itemOf(attempt, map?.value ?? field, [...outer, field])
  if (map === undefined) return item === undefined ? [] : [item]
  return item === undefined ? {} : { [OF_KEYS.get(map.key.typeName) ?? '1']: item }
}

function itemOf(attempt: Attempt, field: Field, outer: Path): ExactJson | undefined {
  const { type, typeName } = field
  if (!hasType(field)) return undefined
  if (type === undefined) return OF_SCALARS.get(typeName) ?? SAMPLES.integer
  if (type.kind === 'message') return messageOf(attempt, type, outer)
  // By convention, the value 0 of an enum means that none is given.
  const name = (type.values.find(({ number }) => number !== 0) ?? type.values[0])?.name
  attempt.steps.take(name?.length ?? 0)
  return name
}
