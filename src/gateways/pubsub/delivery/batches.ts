import { MIB } from '../../../config/keys/row.ts'
import type { Leased } from './leased.ts'

export const MAX_MESSAGES = 1_000
/** The limit for a response with several messages. By default, gRPC clients take 4 MiB. */
export const MAX_BYTES = 3 * MIB

/** What a subscriber can take now. The last message may go beyond the bytes. */
export interface Capacity {
  readonly messages: number
  readonly bytes: number
}

export const NO_CAPACITY: Capacity = { messages: 0, bytes: 0 }

export interface Batch {
  readonly messages: Leased[]
  bytes: number
}

/** Returns a text for the message's partition and ordering key, or undefined without a key. */
export function orderingKeyOf({ partition, record }: Leased): string | undefined {
  return record.key === null ? undefined : `${partition} ${record.key.toString('latin1')}`
}

/**
 * Divides messages evenly, into one batch for each capacity. With ordering, the messages of a key
 * go into one batch, and if one does not fit, the later ones of its key are left over too.
 */
export function divide(
  messages: readonly Leased[],
  capacities: readonly Capacity[],
  isOrdered: boolean,
): { readonly batches: readonly Batch[]; readonly left: Leased[] } {
  const batches = capacities.map((): Batch => ({ messages: [], bytes: 0 }))
  const left: Leased[] = []
  const share = Math.ceil(messages.length / capacities.length)
  const indexByKey = new Map<string, number>()
  const fits = (index: number, { bytes }: Leased, limit: number) => {
    const batch = batches[index]
    const capacity = capacities[index]
    if (batch === undefined || capacity === undefined) return false
    const count = batch.messages.length
    if (count >= Math.min(capacity.messages, limit) || batch.bytes >= capacity.bytes) return false
    return count === 0 || batch.bytes + bytes <= MAX_BYTES
  }
  let current = 0
  for (const message of messages) {
    const key = isOrdered ? orderingKeyOf(message) : undefined
    let index = key === undefined ? undefined : indexByKey.get(key)
    if (index === undefined) {
      while (current < capacities.length && !fits(current, message, share)) current++
      index =
        current < capacities.length
          ? current
          : capacities.findIndex((_, each) => fits(each, message, MAX_MESSAGES))
    }
    const batch = fits(index, message, MAX_MESSAGES) ? batches[index] : undefined
    if (key !== undefined) indexByKey.set(key, batch === undefined ? -1 : index)
    if (batch === undefined) left.push(message)
    else {
      batch.messages.push(message)
      batch.bytes += message.bytes
    }
  }
  return { batches, left }
}
