import { describe, expect, it } from 'vitest'
import { ErrorCode, errorCodeOf } from '#protocol'
import { produce } from '../../../../src/broker/api/handlers/produce.ts'
import { awaitAppend } from '../../../../src/broker/replica/produce/pending-appends.ts'
import type { Coordinators } from '../../../../src/broker/txn/add-partitions.ts'
import { turns } from '../../manual-clock.ts'
import { watch } from '../../watch.ts'
import { GatedDisk } from '../replica/gated-disk.ts'
import { batchOf, World, type WorldOptions } from '../replica/world.ts'
import { client } from './handler-client.ts'

const send = client('Produce', produce)
const PRODUCER_ID = 1000
const TIMEOUT_MS = 500

/**
 * A partition whose transactions are coordinated by another broker. The test provides the
 * coordinator's answers.
 */
class Leader {
  readonly #world: World
  readonly responses: (ErrorCode | Promise<ErrorCode>)[] = []

  private constructor(world: World) {
    this.#world = world
  }

  static async open(options: WorldOptions = {}): Promise<Leader> {
    return new Leader(await World.with({ a: 1 }, options))
  }

  /**
   * Sends one record, and returns the error code. In v11 the partition has been added before; v12
   * adds it.
   */
  async send(version: 11 | 12, producerEpoch: number, baseSequence: number): Promise<ErrorCode> {
    const [code] = await this.sendAll(version, producerEpoch, [baseSequence])
    return code!
  }

  /** Sends several batches in one request. */
  async sendAll(
    version: 11 | 12,
    producerEpoch: number,
    baseSequences: readonly number[],
  ): Promise<ErrorCode[]> {
    const partitionData = baseSequences.map((baseSequence) => {
      const producer = { producerId: PRODUCER_ID, producerEpoch, baseSequence }
      return { index: 0, records: batchOf(['x'], { transactional: true, ...producer }) }
    })
    const context = this.#world.call(version)
    const coordinators: Coordinators = {
      join: async () => [(await this.responses.shift()) ?? ErrorCode.NONE],
    }
    const { responses } = await send(
      { ...context, broker: { ...context.broker, coordinators } },
      {
        transactionalId: 'payments',
        acks: -1,
        timeoutMs: TIMEOUT_MS,
        topicData: [{ name: 'a', partitionData }],
      },
    )
    return responses[0]!.partitionResponses.map(({ errorCode }) => errorCodeOf(errorCode))
  }

  async pass(ms: number): Promise<void> {
    await this.#world.clock.advance(ms)
  }

  /** Makes another broker the leader, and then this one again. */
  failOver(): void {
    this.#world.moveLeader('a', 0, 2)
    this.#world.moveLeader('a', 0, 1)
  }

  async mark(producerEpoch: number, transactionVersion: number): Promise<void> {
    const marker = { producerId: PRODUCER_ID, producerEpoch, committed: true, coordinatorEpoch: 0 }
    const partition = this.#world.partition('a')
    await awaitAppend((pending) =>
      partition.appendMarker({ ...marker, transactionVersion }, 1_000_000, 0, pending),
    )
  }
}

describe('the first batch of a transaction', () => {
  it('is accepted if the marker of the previous transaction arrives while the coordinator is asked', async () => {
    const leader = await Leader.open()
    expect(await leader.send(12, 0, 0)).toBe(ErrorCode.NONE)
    // The previous transaction is decided and the client has its next epoch, but the markers are
    // still to come.
    let completed: (code: ErrorCode) => void = () => undefined
    leader.responses.push(new Promise((resolve) => (completed = resolve)))
    const next = leader.send(12, 1, 0)
    await turns()
    await leader.mark(1, 2)
    completed(ErrorCode.NONE)
    expect(await next).toBe(ErrorCode.NONE)
  })

  it('is refused if its own transaction ends while the coordinator is asked', async () => {
    const leader = await Leader.open()
    for (const [version, refusal] of [
      [1, ErrorCode.INVALID_TXN_STATE],
      [2, ErrorCode.INVALID_PRODUCER_EPOCH],
    ] as const) {
      let answered: (code: ErrorCode) => void = () => undefined
      leader.responses.push(new Promise((resolve) => (answered = resolve)))
      const late = leader.send(version === 1 ? 11 : 12, 0, 0)
      await turns()
      await leader.mark(version === 1 ? 0 : 1, version)
      answered(ErrorCode.NONE)
      expect(await late).toBe(refusal)
    }
  })

  it.each([11, 12] as const)(
    'is resent if another broker was leader while the coordinator was asked (v%i)',
    async (version) => {
      const leader = await Leader.open()
      let answered: (code: ErrorCode) => void = () => undefined
      leader.responses.push(new Promise((resolve) => (answered = resolve)))
      const first = leader.send(version, 0, 0)
      await turns()
      leader.failOver()
      answered(ErrorCode.NONE)
      expect(await first).toBe(ErrorCode.NOT_LEADER_OR_FOLLOWER)
      expect(await leader.send(version, 0, 0)).toBe(ErrorCode.NONE)
    },
  )

  it.each([11, 12] as const)(
    'is not overtaken by the next one if the coordinator was unreachable (v%i)',
    async (version) => {
      const leader = await Leader.open()
      leader.responses.push(ErrorCode.NETWORK_EXCEPTION)
      expect(await leader.send(version, 0, 0)).toBe(ErrorCode.NOT_ENOUGH_REPLICAS)
      expect(await leader.send(version, 0, 1)).toBe(ErrorCode.NOT_ENOUGH_REPLICAS)
      expect(await leader.send(version, 0, 0)).toBe(ErrorCode.NONE)
      expect(await leader.send(version, 0, 1)).toBe(ErrorCode.NONE)
    },
  )

  it("is answered in time if the coordinator takes longer than the request's timeout", async () => {
    const disk = new GatedDisk()
    const leader = await Leader.open({ disk, config: { 'ottla.flush.policy': 'sync' } })
    disk.holdSyncs = true
    let answered: (code: ErrorCode) => void = () => undefined
    leader.responses.push(new Promise((resolve) => (answered = resolve)))
    const first = watch(leader.send(12, 0, 0))
    await turns()
    await leader.pass(TIMEOUT_MS)
    answered(ErrorCode.NONE)
    await turns()
    await leader.pass(TIMEOUT_MS)
    expect(first.value).toBe(ErrorCode.REQUEST_TIMED_OUT)
  })

  it('may be in the same request as the second one', async () => {
    const leader = await Leader.open()
    expect(await leader.sendAll(12, 0, [0, 1])).toEqual([ErrorCode.NONE, ErrorCode.NONE])
    expect(await leader.send(12, 0, 2)).toBe(ErrorCode.NONE)
  })
})
