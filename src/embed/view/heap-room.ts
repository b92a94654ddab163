// Refuses a call whose records would fill the heap, which would end the process.
import { MIB } from '../../config/keys/row.ts'
import { oldSpaceLimit } from '../../env/node/memory/heap-use.ts'
import type { StoredRecord } from '../contract/contract.ts'

/** The heap that a record takes in each step, besides its data. A header takes half of it. */
export const HEAP_BYTES = { read: 450, produce: 650, send: 1_300, jsonValue: 150 }
/** The heap for the broker itself. */
const RESERVED_BYTES = 48 * MIB
/** A smaller call is not worth a look at the heap. */
const SMALL_BYTES = 16 * MIB
/** A byte is sent as text and in Base64, and the response is copied once. */
const HEAP_PER_SENT_BYTE = 5

/** Throws `RangeError` unless the heap can have this many bytes. */
export function requireHeap(bytes: number, what: string, remedy: string): void {
  if (bytes < SMALL_BYTES || bytes < heapRoom()) return
  throw new RangeError(
    `${what} do not fit into Node's heap; ${remedy}, or raise --max-old-space-size in NODE_OPTIONS`,
  )
}

export function heapRoom(): number {
  return Math.max(SMALL_BYTES, oldSpaceLimit() - RESERVED_BYTES)
}

/** Like `requireHeap`, for stored records that go to another process. */
export function requireHeapToSend(records: readonly StoredRecord[]): void {
  let bytes = 0
  for (const { key, value, headers } of records) {
    bytes += HEAP_BYTES.send * (1 + headers.length / 2)
    for (const each of [{ key, value }, ...headers]) {
      bytes += HEAP_PER_SENT_BYTE * ((each.key?.length ?? 0) + (each.value?.length ?? 0))
    }
  }
  requireHeap(bytes, `${records.length} records`, 'give a limit or a partition')
}
