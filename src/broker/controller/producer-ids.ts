import { assert } from '../../base/assert.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import type { Decision } from './decision.ts'
import { livingBroker } from './heartbeat.ts'

/** The number of producer ids allocated at once. A crash loses the rest of a block. */
export const PRODUCER_ID_BLOCK_SIZE = 1000

/**
 * A cluster that has had a mirror gives out ids from here on. Producers that move from the source
 * keep the ids that they got there, which new ones here must not share.
 */
export const MIRRORING_PRODUCER_IDS = 2 ** 32

/**
 * A controller that has restarted skips up to this many blocks, at random. The disks may have
 * forgotten ids that producers still use, and whose batches would pass for each other's duplicates.
 */
export const MAX_SKIPPED_BLOCKS = 4096

/** The broker that gets a block of producer ids. */
export interface ProducerIdOwner {
  readonly brokerId: number
  readonly brokerEpoch: number
}

/** Allocates the next block to a broker. The response is its first id. */
export function decideProducerIdBlock(
  image: MetadataImage,
  owner: ProducerIdOwner,
  skippedBlocks = 0,
): Decision<number> {
  livingBroker(image, owner)
  const first = image.nextProducerId + skippedBlocks * PRODUCER_ID_BLOCK_SIZE
  const nextProducerId = first + PRODUCER_ID_BLOCK_SIZE
  assert(Number.isSafeInteger(nextProducerId), 'producer ids last for ever')
  return { records: [{ type: 'ProducerIdsRecord', ...owner, nextProducerId }], response: first }
}

/** Hands out producer ids from blocks, each committed to this broker before it is used. */
export class ProducerIds {
  #next = 0
  #end = 0
  #refill: Promise<void> | undefined
  readonly #allocateBlock: () => Promise<number>

  /** `allocateBlock` resolves to the first id of a new block when that is committed. */
  constructor(allocateBlock: () => Promise<number>) {
    this.#allocateBlock = allocateBlock
  }

  /** Gives up the rest of the block if it is below `lowest`. */
  skipBelow(lowest: number): void {
    if (this.#next < lowest) this.#next = this.#end
  }

  async take(): Promise<number> {
    while (this.#next === this.#end) {
      this.#refill ??= this.#takeBlock().finally(() => {
        this.#refill = undefined
      })
      await this.#refill
    }
    return this.#next++
  }

  async #takeBlock(): Promise<void> {
    const first = await this.#allocateBlock()
    assert(first >= this.#end, 'blocks of producer ids only rise')
    this.#next = first
    this.#end = first + PRODUCER_ID_BLOCK_SIZE
  }
}
