import { ErrorCode, KafkaError } from '#protocol'
import { NetworkError } from '../../env/env.ts'
import { MAX_PARTITIONS_PER_MESSAGE, MESSAGES_UNDER_WAY } from './limits.ts'
import type { MarkedPartition } from './markers.ts'

interface Waiting<Item> {
  readonly item: Item
  readonly resolve: (codes: readonly ErrorCode[]) => void
}

/**
 * Batches the requests of many transactions to one broker. While enough messages are in flight, new
 * requests are collected for the next one, so a busier broker receives larger messages, not more of
 * them.
 */
export class Outbox<Item extends { readonly partitions: readonly MarkedPartition[] }> {
  readonly #send: (items: readonly Item[]) => Promise<readonly ErrorCode[]>
  readonly #waiting: Waiting<Item>[] = []
  #underWay = 0

  /** `send` resolves to one code per partition of the items, in order. */
  constructor(send: (items: readonly Item[]) => Promise<readonly ErrorCode[]>) {
    this.#send = send
  }

  /**
   * Resolves to one code per partition of the item. NETWORK_EXCEPTION means that the outcome is
   * unknown. Never rejects.
   */
  send(item: Item): Promise<readonly ErrorCode[]> {
    return new Promise((resolve) => {
      this.#waiting.push({ item, resolve })
      if (this.#underWay < MESSAGES_UNDER_WAY) void this.#deliver()
    })
  }

  async #deliver(): Promise<void> {
    this.#underWay++
    while (this.#waiting.length > 0) {
      const waiting = this.#take()
      const codes = await this.#codesOf(waiting.map(({ item }) => item))
      let start = 0
      for (const { item, resolve } of waiting) {
        const end = start + item.partitions.length
        resolve(codes.slice(start, end))
        start = end
      }
    }
    this.#underWay--
  }

  #take(): Waiting<Item>[] {
    let partitions = 0
    let count = 0
    for (const { item } of this.#waiting) {
      partitions += item.partitions.length
      if (count > 0 && partitions > MAX_PARTITIONS_PER_MESSAGE) break
      count++
    }
    return this.#waiting.splice(0, count)
  }

  async #codesOf(items: readonly Item[]): Promise<readonly ErrorCode[]> {
    let count = 0
    for (const { partitions } of items) count += partitions.length
    try {
      const codes = await this.#send(items)
      if (codes.length === count) return codes
      throw new NetworkError('EPROTO', 'an answer to something else')
    } catch (error) {
      if (!(error instanceof NetworkError || error instanceof KafkaError)) throw error
      const code = error instanceof KafkaError ? error.code : ErrorCode.NETWORK_EXCEPTION
      return Array.from({ length: count }, () => code)
    }
  }
}
