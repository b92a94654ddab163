/** What the sink stores of a file before it uploads it. See docs/reference/lake-sink-format.md. */
import { createHash } from 'node:crypto'
import type { ObjectStore } from '../../../env/object-store.ts'
import { isObject, type Json, type JsonObject } from '../../registry/json.ts'
import { ConnectError } from '../errors.ts'

export type Plan = {
  readonly key: string
  /** The offset of its first record. */
  readonly first: number
  /** The offset after its last record. */
  readonly next: number
  readonly sizeBytes: number
  readonly sha256: string
}

const VERSION = 1

export function stateOf(plans: readonly Plan[]): JsonObject {
  return { version: VERSION, files: plans }
}

export function plansIn(state: JsonObject | undefined): Plan[] {
  if (state === undefined) return []
  const { version, files } = state
  if (version === VERSION && Array.isArray(files) && files.every(isPlan)) return files
  throw new ConnectError(
    `the stored state of this sink is not of version ${VERSION}. Run the release that wrote it, or reset the connector's offsets.`,
  )
}

export function digestOf(body: Buffer): string {
  return createHash('sha256').update(body).digest('base64')
}

/** An object of the same name may be from before the offsets were reset. */
export async function isUploaded(store: ObjectStore, plan: Plan): Promise<boolean> {
  const body = await store.readRange(plan.key, 0, plan.sizeBytes + 1)
  return body !== undefined && digestOf(body) === plan.sha256
}

function isPlan(json: Json): json is Plan {
  if (!isObject(json)) return false
  const { key, first, next, sizeBytes, sha256 } = json
  const areTexts = typeof key === 'string' && typeof sha256 === 'string'
  return areTexts && [first, next, sizeBytes].every(Number.isSafeInteger)
}
