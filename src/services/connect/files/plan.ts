/** What the sink stores of a file before it uploads it. See docs/reference/lake-sink-format.md. */

import { isObject, type Json, type JsonObject } from '../../../base/json/json.ts'
import type { ObjectStore } from '../../../env/object-store.ts'
import { ConnectError } from '../errors.ts'

export type Plan = {
  readonly key: string
  /** The offset of its first record. */
  readonly first: number
  /** The offset after its last record. */
  readonly next: number
}

const VERSION = 1

export function stateOf(plans: readonly Plan[]): JsonObject {
  return { version: VERSION, files: plans }
}

export function plansIn(state: JsonObject | undefined): Plan[] {
  if (state === undefined) return []
  const { version, files } = state
  if (version === VERSION && Array.isArray(files) && files.every(isPlan)) return files
  throw unknownVersion()
}

export function unknownVersion(): ConnectError {
  return new ConnectError(
    "the stored state of this sink is of an unknown version. Run the release that wrote it, or reset the connector's offsets.",
  )
}

/** Any object of that name is the planned file, since no plan is made for a name in use. */
export async function isUploaded(store: ObjectStore, { key }: Plan): Promise<boolean> {
  return (await store.readRange(key, 0, 1)) !== undefined
}

export async function wouldOverwrite(store: ObjectStore, key: string, body: Buffer) {
  const old = await store.readRange(key, 0, body.length + 1)
  return old !== undefined && !old.equals(body)
}

function isPlan(json: Json): json is Plan {
  if (!isObject(json)) return false
  const { key, first, next } = json
  return typeof key === 'string' && [first, next].every(Number.isSafeInteger)
}
