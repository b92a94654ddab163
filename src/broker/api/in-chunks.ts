import { ErrorCode, KafkaError } from '#protocol'
import type { Clock } from '../../env/env.ts'
import { othersTurn } from '../../env/pause.ts'
import type { Controller } from '../controller/controller.ts'
import { MAX_CHANGES_PER_REQUEST, MAX_CONFIG_CHARS_PER_REQUEST } from '../controller/limits.ts'
import { orKafkaError } from './responses.ts'

/** Changes on which the controller decides in one turn of the event loop: about 10 ms. */
const CHUNK_SIZE = 250

interface ChunkOptions {
  readonly clock: Clock
  readonly controller: Pick<Controller, 'openBatch'>
  readonly whole?: boolean
  /** True if nothing is to change, so that the chunks need no common batch. */
  readonly validateOnly?: boolean
  /** The error for all changes, if the request is refused as a whole. */
  readonly refusal?: KafkaError | undefined
}

/** A topic or another resource to create, alter or delete. */
interface Change {
  readonly key: string
  /** The number of partitions that are created or deleted. Every change counts as at least 1. */
  readonly size: number
  readonly configs?: readonly { readonly name: string; readonly value: string | null }[]
}

/**
 * Has the controller decide on a long list of changes in chunks, with turns for other requests in
 * between: thousands of changes take tenths of a second. Their records are one atomic batch, as in
 * Kafka. Otherwise the next controller, which gets the request again if this one fails, would find
 * some of the changes made. Lists that the controller has to see as a whole stay in one chunk:
 * those that name something twice, those with more changes than one request may have, and those
 * that the caller passes as `whole`. Lists with too long configs are refused: replicating them
 * would take longer than the controller may be silent.
 *
 * `change` resolves to the results of a chunk. If it rejects with a `KafkaError`, each change of
 * the chunk gets the result of `failed`.
 */
export async function inChunks<Changed extends Change, Result>(
  { clock, controller, whole = false, validateOnly = false, refusal }: ChunkOptions,
  changes: readonly Changed[],
  change: (chunk: readonly Changed[]) => Promise<Iterable<Result>>,
  failed: (change: Changed, error: KafkaError) => Result,
): Promise<Result[]> {
  if (refusal !== undefined) return changes.map((each) => failed(each, refusal))
  if (configChars(changes) > MAX_CONFIG_CHARS_PER_REQUEST) {
    const reason = `the configs in one request have at most ${MAX_CONFIG_CHARS_PER_REQUEST} characters`
    const error = new KafkaError(ErrorCode.POLICY_VIOLATION, reason)
    return changes.map((each) => failed(each, error))
  }
  const chunks = whole ? [changes] : chunksOf(changes)
  const needsBatch = chunks.length > 1 && !validateOnly
  const closeBatch = needsBatch ? await controller.openBatch() : undefined
  let turn = Promise.resolve()
  const changing = chunks.map(async (chunk) => {
    const mayStart = turn
    turn = turn.then(() => othersTurn(clock))
    await mayStart
    const results = await orKafkaError(change(chunk))
    return results instanceof KafkaError ? chunk.map((each) => failed(each, results)) : [...results]
  })
  // The batch is closed after the last turn, when all chunks have been decided on.
  void turn.then(closeBatch)
  return (await Promise.all(changing)).flat()
}

/** Reports whether the changes exceed the limit of one request, so that some will be refused. */
export function areTooMany(changes: readonly Change[]): boolean {
  return changes.reduce((sum, change) => sum + sizeOf(change), 0) > MAX_CHANGES_PER_REQUEST
}

function chunksOf<Changed extends Change>(
  changes: readonly Changed[],
): readonly (readonly Changed[])[] {
  const isWhole =
    changes.length > MAX_CHANGES_PER_REQUEST ||
    new Set(changes.map(({ key }) => key)).size < changes.length
  if (isWhole || changes.length === 0) return [changes]
  const chunks: Changed[][] = []
  let sizeLeft = 0
  for (const change of changes) {
    if (sizeLeft <= 0) {
      chunks.push([])
      sizeLeft = CHUNK_SIZE
    }
    chunks.at(-1)?.push(change)
    sizeLeft -= sizeOf(change)
  }
  return chunks
}

function configChars(changes: readonly Change[]): number {
  let chars = 0
  for (const { key, configs = [] } of changes) {
    // Each record names the topic or other resource again.
    for (const { name, value } of configs) chars += key.length + name.length + (value?.length ?? 0)
  }
  return chars
}

function sizeOf({ size }: Change): number {
  return Math.max(1, size)
}
