import { groupBy } from '../base/group-by.ts'
import {
  baseOffsetOf,
  isControl,
  LENGTH_PREFIX_BYTES,
  producerIdOf,
  sizeOf,
} from '../records/batch.ts'
import type { recordsFrom } from './received-records.ts'

type FetchedPartition = Parameters<typeof recordsFrom>[1]

/**
 * Splits a partition of a Fetch response into one for each complete batch, for `recordsFrom`. A
 * reader can then stop or pause between them: a megabyte may be a gigabyte when decompressed.
 */
export function* fetchedBatches(fetched: FetchedPartition): Generator<FetchedPartition> {
  const inOrder = [...(fetched.abortedTransactions ?? [])].sort(
    (left, right) => left.firstOffset - right.firstOffset,
  )
  const aborted = groupBy(inOrder, ({ producerId }) => producerId)
  let rest = Buffer.concat(fetched.records ?? [])
  while (rest.length >= LENGTH_PREFIX_BYTES && rest.length >= sizeOf(rest, 0)) {
    const batch = rest.subarray(0, sizeOf(rest, 0))
    rest = rest.subarray(batch.length)
    const own = aborted.get(producerIdOf(batch, 0)) ?? []
    const { partitionIndex } = fetched
    yield { partitionIndex, records: [batch], abortedTransactions: own.slice(0, 1) }
    const hasBegun = (own[0]?.firstOffset ?? Infinity) <= baseOffsetOf(batch, 0)
    if (hasBegun && isControl(batch, 0)) own.shift()
  }
}
