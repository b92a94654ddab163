import { describe, expect, it } from 'vitest'
import { ErrorCode, KafkaError, ProtocolError } from '#protocol'
import type {
  CoordinatorShard,
  Decision,
  RecordCodec,
  ShardHost,
} from '../../../../src/broker/coordinator/coordinator-shard.ts'
import { Deadline } from '../../../../src/broker/coordinator/deadlines.ts'
import type { Parked } from '../../../../src/broker/coordinator/parked.ts'
import { CoordinatorRuntime } from '../../../../src/broker/coordinator/runtime.ts'
import { codeOf } from '../../code-of.ts'
import { SettlingClock } from '../../manual-clock.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'
import { watch } from '../../watch.ts'
import { MemoryPartitionStore } from './memory-partition-store.ts'

/** One counter per name: the smallest shard that can fail in every way. */
interface Added {
  readonly name: string
  readonly amount: number
}

const codec: RecordCodec<Added> = {
  encode: ({ name, amount }) => ({ key: Buffer.from(name), value: Buffer.from(String(amount)) }),
  decode: ({ key, value }) => {
    const name = key.toString()
    if (name === 'unknown') return undefined
    if (name === 'broken') throw new ProtocolError('broken')
    return { name, amount: Number(value) }
  },
}

class Counters implements CoordinatorShard<Added> {
  readonly totals = new Map<string, number>()
  readonly waiting: Parked<number>[] = []
  readonly host: ShardHost<Added>
  isLoaded = false

  constructor(host: ShardHost<Added>) {
    this.host = host
  }

  replay({ name, amount }: Added): void {
    this.totals.set(name, this.total(name) + amount)
  }

  loaded(): void {
    this.isLoaded = true
  }

  total(name: string): number {
    return this.totals.get(name) ?? 0
  }

  add(name: string, amount: number): Decision<Added, number> {
    return { records: [{ name, amount }], response: this.total(name) + amount }
  }

  wait(): Decision<Added, number> {
    const parked = this.host.park<number>()
    this.waiting.push(parked)
    return { records: [], response: parked }
  }

  addAndTellAll(name: string, amount: number): Decision<Added, number> {
    for (const parked of this.waiting.splice(0)) parked.respond(this.total(name) + amount)
    return this.add(name, amount)
  }
}

function setUp({ maxBatchBytes = 1_000_000, retryClock = undefined } = {}) {
  const clock = new SettlingClock()
  const store = new MemoryPartitionStore(clock)
  const lines: LogLine[] = []
  const machines: Counters[] = []
  const runtime = new CoordinatorRuntime<Counters, Added>({
    retryClock,
    store,
    codec,
    clock,
    logger: recordingLogger(lines),
    createShard: (host) => {
      const shard = new Counters(host)
      machines.push(shard)
      return shard
    },
    maxBatchBytes: () => maxBatchBytes,
  })
  return { clock, store, runtime, lines, machines }
}

async function leading(options?: { maxBatchBytes?: number }) {
  const world = setUp(options)
  world.runtime.lead(0, 1)
  await world.clock.settle()
  return world
}

function messages(lines: readonly LogLine[], wanted: string): string[] {
  return lines.filter(({ level }) => level === wanted).map(({ message }) => message)
}

const total = (name: string) => (shard: Counters) => shard.total(name)

describe('CoordinatorRuntime: leadership', () => {
  it('answers NOT_COORDINATOR for a partition that another broker leads', async () => {
    const { runtime } = setUp()
    expect(await codeOf(runtime.run(0, (shard) => shard.add('a', 1)))).toBe(
      ErrorCode.NOT_COORDINATOR,
    )
  })

  it('answers COORDINATOR_LOAD_IN_PROGRESS until the log is replayed, and then from its content', async () => {
    const { runtime, store, clock } = setUp()
    store.put(0, codec.encode({ name: 'a', amount: 5 }))
    store.holdingLoads = true
    runtime.lead(0, 1)
    await clock.settle()
    expect(await codeOf(runtime.run(0, (shard) => shard.add('a', 1)))).toBe(
      ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    )
    store.releaseLoads()
    await clock.settle()
    expect(runtime.read(0, total('a'))).toBe(5)
  })

  it('resolves whenActive when the partition is loaded, or after the timeout', async () => {
    const { runtime, store, clock } = setUp()
    store.holdingLoads = true
    runtime.lead(0, 1)
    const early = watch(runtime.whenActive(0, 100))
    const late = watch(runtime.whenActive(0, 1_000))
    await clock.advance(100)
    expect(early).toMatchObject({ settled: true, value: false })
    expect(late.settled).toBe(false)
    store.releaseLoads()
    await clock.settle()
    expect(late).toMatchObject({ settled: true, value: true })
    await expect(runtime.whenActive(0, 0)).resolves.toBe(true)
    expect(clock.timerCount).toBe(0)
  })

  it('ignores events of older leader epochs', async () => {
    const { runtime, store, clock } = await leading()
    runtime.lead(0, 3)
    await clock.settle()
    const loads = store.loads
    runtime.resign(0, 2)
    runtime.resign(0, 3)
    runtime.lead(0, 3)
    runtime.lead(0, 1)
    await clock.settle()
    expect(runtime.read(0, total('a'))).toBe(0)
    expect(store.loads).toBe(loads)
  })

  it('answers all waiting requests with NOT_COORDINATOR when it loses the partition', async () => {
    const { runtime, store, clock } = await leading()
    const parked = watch(runtime.run(0, (shard) => shard.wait()))
    store.holding = true
    const appended = watch(runtime.run(0, (shard) => shard.add('a', 1)))
    const read = watch(runtime.read(0, total('a')))
    await clock.settle()
    runtime.resign(0, 2)
    await clock.settle()
    for (const each of [parked, appended, read]) {
      expect(each).toMatchObject({ settled: true, code: ErrorCode.NOT_COORDINATOR })
    }
    store.commit()
    await clock.settle()
    expect(appended.value).toBeUndefined()
  })

  it('replays the log again when it leads again, and keeps no earlier state', async () => {
    const { runtime, store, clock, machines } = await leading()
    await runtime.run(0, (shard) => shard.add('a', 2))
    runtime.resign(0, 2)
    store.put(0, codec.encode({ name: 'a', amount: 40 }))
    runtime.lead(0, 3)
    await clock.settle()
    expect(runtime.read(0, total('a'))).toBe(42)
    expect(machines).toHaveLength(2)
  })

  it('starts again at epoch 0 after the topic was deleted and created again', async () => {
    const { runtime, clock } = await leading()
    runtime.forget(0)
    expect(() => runtime.read(0, total('a'))).toThrow(KafkaError)
    runtime.lead(0, 0)
    await clock.settle()
    expect(runtime.read(0, total('a'))).toBe(0)
  })

  it('lists the partitions it leads, including those still loading', async () => {
    const { runtime, store, clock } = await leading()
    store.holdingLoads = true
    runtime.lead(7, 1)
    runtime.lead(3, 1)
    runtime.resign(5, 1)
    await clock.settle()
    expect(runtime.ledPartitions()).toEqual([0, 3, 7])
  })

  it('reads each partition it leads, except those that move away meanwhile', async () => {
    const { clock, store, runtime } = setUp()
    for (const partition of [0, 1, 2]) runtime.lead(partition, 1)
    await clock.settle()
    await runtime.run(2, (shard) => shard.add('a', 2))
    store.holding = true
    const adding = runtime.run(0, (shard) => shard.add('a', 1))
    const reading = watch(runtime.readEach(total('a')))
    await clock.settle()
    runtime.resign(1, 2)
    store.commit()
    await clock.settle()
    expect(reading).toMatchObject({ settled: true, value: [1, 2] })
    expect(await adding).toBe(1)
  })

  it('retries a failed load with growing delays, each time with a new machine', async () => {
    const { runtime, store, clock, machines, lines } = setUp()
    store.put(0, codec.encode({ name: 'a', amount: 5 }))
    store.loadFailures.push(ErrorCode.KAFKA_STORAGE_ERROR, ErrorCode.KAFKA_STORAGE_ERROR)
    runtime.lead(0, 1)
    await clock.settle()
    expect(await codeOf(runtime.run(0, (shard) => shard.add('a', 1)))).toBe(
      ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
    )
    await clock.advance(10)
    expect(store.loads).toBe(2)
    await clock.advance(19)
    expect(store.loads).toBe(2)
    await clock.advance(1)
    expect(runtime.read(0, total('a'))).toBe(5)
    expect(machines).toHaveLength(3)
    await clock.advance(1_000)
    expect(messages(lines, 'warn')).toEqual([
      'coordinator state is out of date and is loaded again',
    ])
    expect(clock.timerCount).toBe(0)
  })

  it('retries a load, and ends a wait for one, while the clock stands still', async () => {
    const retryClock = new SettlingClock()
    const { runtime, store, clock } = setUp({ retryClock })
    store.loadFailures.push(ErrorCode.KAFKA_STORAGE_ERROR)
    runtime.lead(0, 1)
    const outcomes: boolean[] = []
    for (const partition of [0, 1]) {
      void runtime.whenActive(partition, 100).then((isActive) => outcomes.push(isActive))
    }
    await clock.settle()
    await retryClock.advance(10)
    await clock.settle()
    await retryClock.advance(90)
    expect(outcomes).toEqual([true, false])
  })

  it('logs one line a minute for all partitions that cannot be loaded, and one when they recover', async () => {
    const { runtime, store, clock, lines } = setUp()
    for (let n = 0; n < 1_000; n++) store.loadFailures.push(ErrorCode.KAFKA_STORAGE_ERROR)
    for (let partition = 0; partition < 8; partition++) runtime.lead(partition, 1)
    await clock.advance(59_000)
    expect(store.loads).toBeGreaterThan(400)
    const trying = 'coordinator state cannot be loaded; retrying'
    expect(messages(lines, 'warn')).toEqual([trying])
    await clock.advance(60_000)
    expect(messages(lines, 'warn')).toEqual([trying, trying])
    store.loadFailures.length = 0
    await clock.advance(1_000)
    const back = 'coordinator state is out of date and is loaded again'
    expect(messages(lines, 'warn')).toEqual([trying, trying, back])
    expect(clock.timerCount).toBe(0)
  })

  it('logs one line a minute for state that is lost again and again', async () => {
    const { runtime, store, clock, lines } = await leading()
    store.lacksReplicas = true
    for (let second = 0; second < 50; second++) {
      watch(runtime.run(0, (shard) => shard.add('a', 1)))
      await clock.advance(1_000)
    }
    expect(store.loads).toBe(51)
    expect(messages(lines, 'warn')).toHaveLength(1)
    await clock.advance(60_000)
    expect(messages(lines, 'warn')).toHaveLength(2)
  })

  it('cancels a load when the partition moves to another broker', async () => {
    const { runtime, store, clock, machines } = setUp()
    store.put(0, codec.encode({ name: 'a', amount: 5 }))
    store.holdingLoads = true
    runtime.lead(0, 1)
    await clock.settle()
    runtime.resign(0, 2)
    store.releaseLoads()
    await clock.settle()
    expect(machines[0]).toMatchObject({ isLoaded: false, totals: new Map() })
  })

  it('stops retrying a failed load when the partition moves to another broker', async () => {
    const { runtime, store, clock } = setUp()
    store.loadFailures.push(ErrorCode.NOT_LEADER_OR_FOLLOWER)
    runtime.lead(0, 1)
    await clock.settle()
    runtime.resign(0, 2)
    expect(clock.timerCount).toBe(0)
    await clock.advance(60_000)
    expect(store.loads).toBe(1)
    expect(clock.timerCount).toBe(0)
  })

  it('skips records of an unknown format and reports them', async () => {
    const { runtime, store, clock, lines } = setUp()
    store.put(0, { key: Buffer.from('unknown'), value: null })
    store.put(0, { key: Buffer.from('broken'), value: null })
    store.put(0, codec.encode({ name: 'a', amount: 5 }))
    runtime.lead(0, 1)
    await clock.settle()
    expect(runtime.read(0, total('a'))).toBe(5)
    expect(messages(lines, 'warn')).toEqual(['unknown records in an internal topic were skipped'])
  })

  it('answers COORDINATOR_NOT_AVAILABLE after it was stopped, also to waiting requests', async () => {
    const { runtime, clock } = await leading()
    const parked = watch(runtime.run(0, (shard) => shard.wait()))
    runtime.stop()
    await clock.settle()
    expect(parked.code).toBe(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    const later = watch(runtime.run(0, (shard) => shard.add('a', 1)))
    await clock.settle()
    expect(later.code).toBe(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    runtime.lead(0, 9)
    await expect(runtime.whenActive(0, 1_000)).resolves.toBe(false)
    expect(clock.timerCount).toBe(0)
  })
})

describe('CoordinatorRuntime: decide, append, replay, answer', () => {
  it('replays records at once, and answers when they are committed', async () => {
    const { runtime, store, clock } = await leading()
    store.holding = true
    const first = watch(runtime.run(0, (shard) => shard.add('a', 1)))
    const second = watch(runtime.run(0, (shard) => shard.add('a', 10)))
    await clock.settle()
    expect(store.batches).toHaveLength(2)
    expect(first.settled).toBe(false)
    store.commit(1)
    await clock.settle()
    expect(first).toMatchObject({ settled: true, value: 1 })
    expect(second.settled).toBe(false)
    store.commit()
    await clock.settle()
    expect(second).toMatchObject({ settled: true, value: 11 })
  })

  it('answers in order even if a later append is committed first', async () => {
    const { runtime, store, clock } = await leading()
    store.holding = true
    const first = watch(runtime.run(0, (shard) => shard.add('a', 1)))
    const second = watch(runtime.run(0, (shard) => shard.add('a', 10)))
    await clock.settle()
    store.commitNewest()
    await clock.settle()
    expect([first.settled, second.settled]).toEqual([false, false])
    store.commit()
    await clock.settle()
    expect([first.value, second.value]).toEqual([1, 11])
  })

  it('holds back reads that may depend on uncommitted records', async () => {
    const { runtime, store, clock } = await leading()
    expect(runtime.read(0, total('a'))).toBe(0)
    store.holding = true
    const added = watch(runtime.run(0, (shard) => shard.add('a', 1)))
    const read = watch(runtime.read(0, total('a')))
    const nothing = watch(runtime.run(0, (shard) => ({ records: [], response: shard.total('a') })))
    await clock.settle()
    expect([read.settled, nothing.settled]).toEqual([false, false])
    store.commit()
    await clock.settle()
    expect([added.value, read.value, nothing.value]).toEqual([1, 1, 1])
    expect(runtime.read(0, total('a'))).toBe(1)
  })

  it('answers parked requests together with the decision that answered them', async () => {
    const { runtime, store, clock } = await leading()
    const parked = [0, 1].map(() => watch(runtime.run(0, (shard) => shard.wait())))
    await clock.settle()
    store.holding = true
    const decision = watch(runtime.run(0, (shard) => shard.addAndTellAll('a', 3)))
    await clock.settle()
    expect(parked.map(({ settled }) => settled)).toEqual([false, false])
    store.commit()
    await clock.settle()
    expect([...parked, decision].map(({ value }) => value)).toEqual([3, 3, 3])
  })

  it('changes nothing if a decision is refused', async () => {
    const { runtime, store, machines } = await leading()
    const refusal = runtime.run(0, () => {
      throw new KafkaError(ErrorCode.ILLEGAL_GENERATION)
    })
    expect(await codeOf(refusal)).toBe(ErrorCode.ILLEGAL_GENERATION)
    expect(store.batches).toHaveLength(0)
    expect(machines).toHaveLength(1)
  })

  it.each([
    [ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.NOT_COORDINATOR],
    [ErrorCode.KAFKA_STORAGE_ERROR, ErrorCode.NOT_COORDINATOR],
    [ErrorCode.NOT_ENOUGH_REPLICAS, ErrorCode.COORDINATOR_NOT_AVAILABLE],
    [ErrorCode.REQUEST_TIMED_OUT, ErrorCode.COORDINATOR_NOT_AVAILABLE],
  ])('rolls back on a failed append: %i is answered as %i', async (failure, response) => {
    const { runtime, store, clock } = await leading()
    await runtime.run(0, (shard) => shard.add('a', 1))
    const parked = watch(runtime.run(0, (shard) => shard.wait()))
    store.failures.push(failure)
    const failed = watch(runtime.run(0, (shard) => shard.add('a', 100)))
    await clock.settle()
    expect(failed).toMatchObject({ settled: true, code: response })
    expect(parked).toMatchObject({ settled: true, code: response })
    expect(runtime.read(0, total('a'))).toBe(1)
  })

  it('refuses a decision without loading its state again if the partition lacks replicas', async () => {
    const { runtime, store } = await leading()
    const parked = watch(runtime.run(0, (shard) => shard.wait()))
    store.lacksReplicas = true
    const add = () => runtime.run(0, (shard) => ({ ...shard.add('a', 1), canBeRefused: true }))
    expect(await codeOf(add())).toBe(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    expect(runtime.read(0, total('a'))).toBe(0)
    store.lacksReplicas = false
    await expect(add()).resolves.toBe(1)
    expect(store.loads).toBe(1)
    expect(parked.settled).toBe(false)
  })

  it('fails decisions that were based on one that could not be stored', async () => {
    const { runtime, store, clock } = await leading()
    store.holding = true
    const first = watch(runtime.run(0, (shard) => shard.add('a', 1)))
    const second = watch(runtime.run(0, (shard) => shard.add('a', 10)))
    const read = watch(runtime.read(0, total('a')))
    await clock.settle()
    store.fail(ErrorCode.KAFKA_STORAGE_ERROR)
    await clock.settle()
    for (const each of [first, second, read]) expect(each.code).toBe(ErrorCode.NOT_COORDINATOR)
    store.holding = false
    // The log contains both records, although neither was acknowledged.
    expect(runtime.read(0, total('a'))).toBe(11)
  })

  it('refuses requests if it may have lost the partition without knowing it', async () => {
    const { runtime, store, clock } = await leading()
    store.moveTo(0, 5)
    const zombie = watch(runtime.run(0, (shard) => shard.add('a', 1)))
    await clock.settle()
    expect(zombie.code).toBe(ErrorCode.NOT_COORDINATOR)
    expect(store.records(0)).toHaveLength(0)
    runtime.lead(0, 5)
    await clock.settle()
    await expect(runtime.run(0, (shard) => shard.add('a', 1))).resolves.toBe(1)
  })

  it('replaces a machine after an unexpected error in a decision', async () => {
    const { runtime, clock, machines } = await leading()
    await runtime.run(0, (shard) => shard.add('a', 1))
    const parked = watch(runtime.run(0, (shard) => shard.wait()))
    const broken = runtime.run(0, (shard): Decision<Added, number> => {
      shard.totals.set('a', 77)
      throw new TypeError('a bug')
    })
    await expect(broken).rejects.toThrow(TypeError)
    await clock.settle()
    expect(parked.code).toBe(ErrorCode.NOT_COORDINATOR)
    expect(machines).toHaveLength(2)
    expect(runtime.read(0, total('a'))).toBe(1)
  })
})

describe('CoordinatorRuntime: batches', () => {
  const many = (count: number) =>
    Array.from({ length: count }, (_, index) => ({ name: `name-${index}`, amount: 1 }))

  it('reports whether records fit into one batch', async () => {
    const { machines } = await leading({ maxBatchBytes: 200 })
    expect(machines[0]!.host.fits(many(3))).toBe(true)
    expect(machines[0]!.host.fits(many(4))).toBe(false)
  })

  it('stores one decision as one batch', async () => {
    const { runtime, store } = await leading()
    await runtime.run(0, () => ({ records: many(10), response: 0 }))
    expect(store.batches.map(({ records }) => records.length)).toEqual([10])
  })

  it('splits records if that is allowed, and answers when the last batch is committed', async () => {
    const { runtime, store, clock } = await leading({ maxBatchBytes: 200 })
    store.holding = true
    const split = watch(
      runtime.run(0, () => ({ records: many(8), mayBeSplit: true, response: 'done' })),
    )
    await clock.settle()
    expect(store.batches.map(({ records }) => records.length)).toEqual([3, 3, 2])
    store.commit(2)
    await clock.settle()
    expect(split.settled).toBe(false)
    store.commit()
    await clock.settle()
    expect(split.value).toBe('done')
    expect(runtime.read(0, (shard) => shard.totals.size)).toBe(8)
  })

  it('drops the machine rather than store half of a decision that must not be split', async () => {
    const { runtime, store, clock, machines } = await leading({ maxBatchBytes: 200 })
    const refused = watch(runtime.run(0, () => ({ records: many(8), response: 0 })))
    await clock.settle()
    expect(refused.code).toBe(ErrorCode.UNKNOWN_SERVER_ERROR)
    expect(store.batches).toHaveLength(0)
    expect(machines).toHaveLength(2)
  })
})

describe('CoordinatorRuntime: time', () => {
  it('runs deadlines as decisions, with a single timer', async () => {
    const { runtime, store, clock, machines } = await leading()
    const { host } = machines[0]!
    for (const [name, dueMs] of [
      ['a', 50],
      ['b', 20],
      ['c', 80],
    ] as const) {
      runtime.read(0, () => host.deadlines.set(new Deadline(() => [{ name, amount: 1 }]), dueMs))
    }
    expect(clock.timerCount).toBe(1)
    await clock.advance(19)
    expect(store.batches).toHaveLength(0)
    await clock.advance(31)
    expect([...machines[0]!.totals.keys()]).toEqual(['b', 'a'])
    await clock.advance(30)
    expect(machines[0]!.total('c')).toBe(1)
    expect(clock.timerCount).toBe(0)
  })

  it('handles requests that arrived during a pause of the process before any deadline', async () => {
    const { runtime, clock, machines } = await leading()
    const { host } = machines[0]!
    const session = new Deadline<Added>(() => [{ name: 'expired', amount: 1 }])
    runtime.read(0, () => host.deadlines.set(session, 100))
    clock.pause(5_000)
    // Arrives after the timers have fired, but before the turn ends.
    runtime.read(0, () => host.deadlines.set(session, 5_100))
    await clock.settle()
    expect(machines[0]!.total('expired')).toBe(0)
    await clock.advance(100)
    expect(machines[0]!.total('expired')).toBe(1)
  })

  it('clears the timer when the machine is dropped', async () => {
    const { runtime, clock, machines } = await leading()
    const { host } = machines[0]!
    runtime.read(0, () => host.deadlines.set(new Deadline(() => [{ name: 'a', amount: 1 }]), 100))
    runtime.resign(0, 2)
    expect(clock.timerCount).toBe(0)
    await clock.advance(1_000)
    expect(machines[0]!.total('a')).toBe(0)
  })

  it('stores the records of a deadline even if one is larger than a batch may be', async () => {
    const { runtime, store, clock, machines } = await leading({ maxBatchBytes: 100 })
    const { host } = machines[0]!
    const decided = ['a', 'x'.repeat(100), 'b'].map((name) => ({ name, amount: 1 }))
    runtime.read(0, () => host.deadlines.set(new Deadline(() => decided), 100))
    await clock.advance(100)
    expect(store.batches.map(({ records }) => records.length)).toEqual([1, 1, 1])
    expect(machines).toHaveLength(1)
  })

  it('drops the machine if the records of a deadline cannot be stored', async () => {
    const { runtime, store, clock, machines } = await leading()
    const { host } = machines[0]!
    store.failures.push(ErrorCode.KAFKA_STORAGE_ERROR)
    runtime.read(0, () => host.deadlines.set(new Deadline(() => [{ name: 'a', amount: 1 }]), 100))
    await clock.advance(100)
    expect(machines).toHaveLength(2)
    expect(runtime.read(0, total('a'))).toBe(0)
  })
})
