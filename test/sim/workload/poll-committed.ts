import { ErrorCode } from '#protocol'
import { type Client, keyOf, type Partition } from '../client.ts'
import { type ReadBatches, readBatches } from './read-batches.ts'
import type { Scene } from './scene.ts'

/**
 * Fetches with read_committed and records the result under `name`. Returns undefined if the fetch
 * failed.
 */
export async function pollCommitted(
  scene: Scene,
  client: Client,
  name: string,
  partition: Partition,
  position: number,
): Promise<ReadBatches | undefined> {
  const invokedAtMs = scene.world.nowMs
  const send = { ...partition, offset: position }
  const response = await scene.attempt(() => client.fetch(send, 0, 'committed'))
  if (response?.errorCode !== ErrorCode.NONE) return undefined
  const { abortedTransactions, highWatermark, lastStableOffset, logStartOffset } = response
  const seen = readBatches(response.records, position, abortedTransactions)
  scene.recorder.add(name, invokedAtMs, 'ok', {
    action: 'poll',
    key: keyOf(partition),
    phase: 'run',
    assignment: 'group',
    isolation: 'committed',
    position,
    records: seen.records,
    batches: seen.batches,
    highWatermark,
    lastStableOffset,
    logStartOffset,
  })
  return seen
}
