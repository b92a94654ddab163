import { ErrorCode } from '#protocol'
import { buildBatch } from '../../../src/records/build.ts'
import { OUTSIDE, type Partition } from '../client.ts'
import type { SeededRandom } from '../seeded-random.ts'
import { type ProducerIdentity, TransactionClient } from '../transaction-client.ts'
import type { World } from '../world.ts'

const KEYS = 12
const GROUPS = 8
const TRANSACTION_TIMEOUT_MS = 3_000
/** A producer takes another transactional id after this many transactions. */
const TRANSACTIONS_PER_ID = 3

/**
 * Gives compaction all kinds of work: it replaces and deletes keys of compacted topics and offsets
 * of groups, half of the time in a transaction. It repeats nothing, since only the replicas are
 * compared afterwards.
 */
export class KeyedWriter extends TransactionClient {
  #count = 0

  async run(
    world: World,
    partitions: readonly Partition[],
    isEnding: () => boolean,
  ): Promise<void> {
    const random = world.random.fork()
    await this.findCoordinator('any').catch(() => undefined)
    while (!isEnding()) {
      const work = random.oneIn(6)
        ? this.#transact(world, random, partitions)
        : this.#write(random, partitions)
      const isAnswered = await work.then(
        () => true,
        () => false,
      )
      await world.sleep(random.between(1, isAnswered ? 300 : 1_500))
    }
  }

  /** Some keys are written all the time, and others rarely. */
  #records(random: SeededRandom) {
    return Array.from({ length: random.between(1, 3) }, () => ({
      key: Buffer.from(`key${random.below(random.between(1, KEYS))}`),
      value: random.oneIn(3) ? null : Buffer.from(`${this.options.name}:${this.#count++}`),
    }))
  }

  #group(random: SeededRandom): string {
    return `group${random.below(random.between(1, GROUPS))}`
  }

  #write(random: SeededRandom, partitions: readonly Partition[]): Promise<unknown> {
    const partition = random.pick(partitions)
    const group = this.#group(random)
    if (random.oneIn(12)) return this.send('DeleteGroups', 2, { groupsNames: [group] }, { group })
    if (random.oneIn(3)) return this.commit({ group, ...OUTSIDE }, partitions[0]!, this.#count++)
    const batch = buildBatch({ records: this.#records(random), timestampMs: 0 })
    return this.produce(partition, -1, batch)
  }

  async #transact(
    world: World,
    random: SeededRandom,
    partitions: readonly Partition[],
  ): Promise<void> {
    const id = `${this.options.name}-${random.below(1_000)}`
    await this.findTransactionCoordinator(id)
    let identity: ProducerIdentity & { errorCode: number } = await this.takeOver(
      id,
      TRANSACTION_TIMEOUT_MS,
      undefined,
    )
    for (
      let left = TRANSACTIONS_PER_ID;
      left > 0 && identity.errorCode === ErrorCode.NONE;
      left--
    ) {
      const { producerId, producerEpoch } = identity
      const batch = buildBatch({
        records: this.#records(random),
        timestampMs: 0,
        transactional: true,
        producerId,
        producerEpoch,
        baseSequence: 0,
      })
      await this.produceInTransaction(id, 2, random.pick(partitions), batch)
      const group = this.#group(random)
      await this.commitInTransaction(id, 2, identity, group, partitions[0]!, this.#count++)
      await world.sleep(random.between(1, 200))
      identity = await this.end(id, 2, identity, !random.oneIn(4))
    }
  }
}
