/** A plan describes a file, and is stored before the upload: docs/formats/lake-sink-format.md. */

import { isObject, type Json, type JsonObject } from '../../../base/json/json.ts'
import type { ObjectStore } from '../../../env/object-store.ts'
import { RESET_OFFSETS } from '../../notices/choices.ts'
import { ConnectError } from '../errors.ts'

const PARTS = ['values', 'keys', 'headers'] as const
const FORMATS = ['parquet', 'json', 'avro', 'bytes', 'bytes+gzip'] as const

export type PlannedObject = {
  readonly key: string
  readonly part: (typeof PARTS)[number]
  readonly format: (typeof FORMATS)[number]
}

export type Plan = {
  /** The objects for the records' values, keys and headers. Tombstones have none for values. */
  readonly objects: readonly PlannedObject[]
  readonly first: number
  /** The offset after the file's last record. */
  readonly next: number
  /** Lengths of offset ranges from `first`, alternately in and outside the file. The rest is in. */
  readonly runs: readonly number[]
  /** The schema into which values were projected, as `JsonConverter` writes it. */
  readonly schema: string | null
}

export function stateOf(plans: readonly Plan[]): JsonObject {
  return { version: 2, files: plans }
}

export function plansIn(state: JsonObject | undefined): Plan[] {
  if (state === undefined) return []
  const { version, files } = state
  const plans =
    version === 1 && Array.isArray(files) ? files.map(fromVersion1) : version === 2 && files
  if (Array.isArray(plans) && plans.every(isPlan)) return plans
  throw unknownVersion()
}

export function unknownVersion(): ConnectError {
  return new ConnectError(
    "the stored state of this sink is of an unknown version. Run the release that wrote it, or reset the connector's offsets.",
    { choices: [RESET_OFFSETS] },
  )
}

/** Returns the ranges of offsets that belong to the file. */
export function rangesOf({ first, next, runs }: Plan): { first: number; next: number }[] {
  const ranges = []
  let offset = first
  for (const [at, length] of runs.entries()) {
    if (at % 2 === 0) ranges.push({ first: offset, next: offset + length })
    offset += length
  }
  return [...ranges, { first: offset, next }]
}

/** True if all objects exist. The names suffice, since no plan is made for a name in use. */
export async function isUploaded(store: ObjectStore, { objects }: Plan): Promise<boolean> {
  const found = await Promise.all(objects.map(({ key }) => store.readRange(key, 0, 1)))
  return !found.includes(undefined)
}

function fromVersion1(json: Json): Json {
  if (!isObject(json)) return null
  const { key = null, ...range } = json
  const format = String(key).endsWith('.parquet') ? 'parquet' : 'json'
  return { objects: [{ key, part: 'values', format }], runs: [], schema: null, ...range }
}

function isPlan(json: Json): json is Plan {
  if (!isObject(json)) return false
  const { objects, first, next, runs, schema } = json
  return (
    Array.isArray(objects) &&
    objects.every(isPlannedObject) &&
    Array.isArray(runs) &&
    [first, next, ...runs].every(Number.isSafeInteger) &&
    (schema === null || typeof schema === 'string')
  )
}

function isPlannedObject(json: Json): boolean {
  return (
    isObject(json) &&
    typeof json['key'] === 'string' &&
    PARTS.some((part) => part === json['part']) &&
    FORMATS.some((format) => format === json['format'])
  )
}
