import { KafkaError, type MetadataRecord } from '#protocol'
import type { MetadataImage } from '../metadata/metadata-image.ts'

/**
 * The outcome of one operation: records, which are written as one atomic batch, and
 * the response that is valid once they are committed. Deciding has no side effects.
 */
export interface Decision<Response> {
  readonly records: readonly MetadataRecord[]
  readonly response: Response
}

export type Decide<Response> = (image: MetadataImage) => Decision<Response>

/** Charges changed partitions to the client's quota, or throws THROTTLING_QUOTA_EXCEEDED. */
export type ChargePartitions = (partitions: number) => void

/** The result of one item of a request. Each item can fail separately. */
export type Outcome<Value> =
  | { readonly value: Value; readonly error?: never }
  | { readonly error: KafkaError; readonly value?: never }

/** Returns the names that appear more than once. All items with such a name fail. */
export function repeatedIn(names: readonly string[]): ReadonlySet<string> {
  const seen = new Set<string>()
  const repeated = new Set<string>()
  for (const name of names) (seen.has(name) ? repeated : seen).add(name)
  return repeated
}

/** Converts a `KafkaError` to an outcome. Any other error is a bug, and is thrown again. */
export function outcomeOf<Value>(run: () => Value): Outcome<Value> {
  try {
    return { value: run() }
  } catch (error) {
    if (error instanceof KafkaError) return { error }
    throw error
  }
}
