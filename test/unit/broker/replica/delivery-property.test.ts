import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { produce } from '../../../../src/broker/api/handlers/produce.ts'
import { turns } from '../../manual-clock.ts'
import { watch } from '../../watch.ts'
import { client } from '../api/handler-client.ts'
import { GatedDisk } from './gated-disk.ts'
import { type ConsumerOptions, SessionConsumer } from './session-consumer.ts'
import { batchOf, World } from './world.ts'

const send = client('Produce', produce)

const TOPICS = { a: 3, b: 1 }
const PARTITIONS = [
  ['a', 0],
  ['a', 1],
  ['a', 2],
  ['b', 0],
] as const

type Step =
  | { readonly do: 'produce'; readonly to: number; readonly sizes: number[]; readonly acks: number }
  | { readonly do: 'poll'; readonly who: number; readonly maxWaitMs: number }
  | { readonly do: 'hold' | 'release' | 'turn' }
  | { readonly do: 'election'; readonly of: number }
  | { readonly do: 'pass'; readonly ms: number }

const size = fc.oneof(
  { weight: 8, arbitrary: fc.integer({ min: 0, max: 300 }) },
  { weight: 1, arbitrary: fc.integer({ min: 10_000, max: 24_000 }) },
)
const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      do: fc.constant('produce' as const),
      to: fc.nat(PARTITIONS.length - 1),
      sizes: fc.array(size, { minLength: 1, maxLength: 4 }),
      acks: fc.constantFrom(0, 1, -1),
    }),
  },
  {
    weight: 6,
    arbitrary: fc.record({
      do: fc.constant('poll' as const),
      who: fc.nat(2),
      maxWaitMs: fc.constantFrom(0, 10, 500),
    }),
  },
  { weight: 1, arbitrary: fc.record({ do: fc.constantFrom('hold' as const, 'release' as const) }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('turn' as const) }) },
  {
    weight: 1,
    arbitrary: fc.record({ do: fc.constant('election' as const), of: fc.nat(3) }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      do: fc.constant('pass' as const),
      ms: fc.integer({ min: 1, max: 600 }),
    }),
  },
)
const consumer: fc.Arbitrary<ConsumerOptions> = fc.record({
  byId: fc.boolean(),
  sessions: fc.boolean(),
  readCommitted: fc.boolean(),
  maxBytes: fc.constantFrom(1, 500, 100_000, 50_000_000),
  partitionMaxBytes: fc.constantFrom(1, 300, 70_000, 1_048_576),
  minBytes: fc.constantFrom(0, 1, 200, 100_000),
})

/** Runs the steps against the broker and the consumers, and records the responses to producers. */
class Run {
  readonly world: World
  readonly disk: GatedDisk
  readonly consumers: SessionConsumer[]
  /** Values of each partition, in the order in which they were accepted. */
  readonly sent = PARTITIONS.map((): string[] => [])
  readonly #polling = new Map<number, { settled: boolean }>()
  #failure: unknown
  #next = 0

  constructor(world: World, disk: GatedDisk, options: readonly ConsumerOptions[]) {
    this.world = world
    this.disk = disk
    this.consumers = options.map((option) => new SessionConsumer(world, TOPICS, option))
  }

  async take(step: Step): Promise<void> {
    if (step.do === 'produce') this.#produce(step.to, step.sizes, step.acks)
    else if (step.do === 'poll') this.#poll(step.who, step.maxWaitMs)
    else if (step.do === 'hold') this.disk.holdSyncs = true
    else if (step.do === 'release') this.disk.release()
    else if (step.do === 'pass') await this.world.clock.advance(step.ms)
    else if (step.do === 'election') this.#elect(step.of)
    else await turns(1)
    if (this.#failure !== undefined) throw this.#failure
  }

  #produce(to: number, sizes: readonly number[], acks: number): void {
    const [name, index] = PARTITIONS[to]!
    const values = sizes.map((bytes) => `${this.#next++}:${'x'.repeat(bytes)}`)
    const before = this.world.partition(name, index).log.logEndOffset
    const partitionData = [{ index, records: batchOf(values) }]
    const draft = {
      transactionalId: null,
      acks,
      timeoutMs: 1000,
      topicData: [{ name, partitionData }],
    }
    void send(this.world.call(9), draft).then(
      () => undefined,
      (error: unknown) => {
        // acks=0 has no response, which this client reports as an error.
        if (acks !== 0) this.#failure = error
      },
    )
    expect(this.world.partition(name, index).log.logEndOffset).toBe(before + values.length)
    this.sent[to]!.push(...values)
  }

  #poll(who: number, maxWaitMs: number): void {
    if (this.#polling.get(who)?.settled === false) return
    const poll = this.consumers[who]!.poll(maxWaitMs)
    poll.catch((error: unknown) => {
      this.#failure = error
    })
    this.#polling.set(who, watch(poll.catch(() => undefined)))
  }

  #elect(of: number): void {
    const [name, index] = PARTITIONS[of]!
    this.world.moveLeader(name, index, 2)
    this.world.moveLeader(name, index, 1)
  }

  async finish(): Promise<void> {
    this.disk.release()
    await turns()
    await this.world.clock.advance(1000)
    for (const consumer of this.consumers) {
      for (let poll = 0; poll < 1000 && !this.#isDone(consumer); poll++) await consumer.poll(0)
    }
    if (this.#failure !== undefined) throw this.#failure
  }

  #isDone(consumer: SessionConsumer): boolean {
    return consumer.positions.every(
      ({ topic, index, offset }) => offset === this.world.partition(topic, index).highWatermark,
    )
  }
}

describe('delivery', () => {
  it('delivers every committed record to every consumer exactly once and in order', async () => {
    await fc.assert(
      fc.property(
        fc.tuple(consumer, consumer, consumer),
        fc.array(step, { maxLength: 60 }),
        fc.constantFrom('sync', 'os'),
        async (options, steps, policy) => {
          const disk = new GatedDisk()
          const config = { 'ottla.flush.policy': policy, 'log.segment.bytes': '100000' }
          const world = await World.with(TOPICS, { disk, config })
          const run = new Run(world, disk, options)
          for (const next of steps) await run.take(next)
          await run.finish()
          for (const { positions } of run.consumers) {
            expect(positions.map(({ values }) => values)).toEqual(run.sent)
          }
          world.replicas.stop()
          await world.logs.close()
          expect(world.clock.timerCount).toBe(0)
        },
      ),
      { numRuns: 300 },
    )
  })

  it('answers an acks=all batch only below the high watermark', async () => {
    const world = await World.with({ a: 1 }, { config: { 'ottla.flush.policy': 'sync' } })
    for (let round = 0; round < 5; round++) {
      const draft = {
        transactionalId: null,
        acks: -1,
        timeoutMs: 1000,
        topicData: [{ name: 'a', partitionData: [{ index: 0, records: batchOf(['x']) }] }],
      }
      const { responses } = await send(world.call(9), draft)
      expect(responses[0]!.partitionResponses[0]!.errorCode).toBe(ErrorCode.NONE)
      expect(world.partition('a').highWatermark).toBe(round + 1)
    }
  })
})
