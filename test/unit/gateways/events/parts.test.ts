import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { recordsOfBatch } from '../../../../src/client/fetched-batches.ts'
import type { LeasedRecord } from '../../../../src/client/lease-consumer.ts'
import { refuseUnreadable } from '../../../../src/client/received-records.ts'
import type { Clock } from '../../../../src/env/env.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { Backlog } from '../../../../src/gateways/http/events/backlog.ts'
import { Cursor } from '../../../../src/gateways/http/events/cursor.ts'
import { CutOffWatch } from '../../../../src/gateways/http/events/cut-off-watch.ts'
import { parseFields, withOnly } from '../../../../src/gateways/http/events/fields.ts'
import { Prefetcher } from '../../../../src/gateways/http/events/prefetcher.ts'
import { Scheduler, type Task } from '../../../../src/gateways/http/events/scheduler.ts'
import { buildBatch } from '../../../../src/records/build.ts'
import { RecordCursor } from '../../../../src/records/record-cursor.ts'
import { numbers, soon } from './clients.ts'

describe('the id of an event', () => {
  const idOf = (offsets: number[]) => new Cursor('AbCd-_12', offsets).id

  it('keeps its form, since clients store it', () => {
    expect(idOf([5, 5, 5, 300, 0])).toBe('1AbCd-_12BQoAAc4E1wQ')
  })

  it.each([[[]], [[0]], [[0, 0, 7, 7, 6]], [[2 ** 50, 1, 2 ** 32, 2 ** 31]]])(
    'holds %j',
    (offsets) => {
      expect(Cursor.parse(idOf(offsets))).toMatchObject({ tag: 'AbCd-_12', offsets })
    },
  )

  it('is short for a thousand partitions', () => {
    const busy = numbers(1_000).map((at) => 1e9 + ((at * 7_919) % 5_000))
    expect(Cursor.parse(idOf(busy)).offsets).toEqual(busy)
    expect(idOf(busy).length).toBeLessThan(2_800)
    expect(idOf(numbers(1_000).map((at) => (at === 500 ? 9 : 0))).length).toBeLessThan(30)
  })

  it('is refused if it is cut short or made up', () => {
    const id = idOf([1_000, 2_000, 70_000])
    const huge = `1AbCd-_12${Buffer.from([1, 0, 0xff, 0xff, 0xff, 0x7f]).toString('base64url')}`
    for (const text of [...numbers(id.length).map((at) => id.slice(0, at)), `${id}AAAA`, huge]) {
      expect(() => Cursor.parse(text), text).toThrow('not the id of an event')
    }
  })
})

describe('fields', () => {
  it.each([
    [
      'a,b.c',
      '{"a": 12345678901234567890, "b": {"c": 1.0, "d": 2}, "e": 3}',
      '{"a":12345678901234567890,"b":{"c":1.0}}',
    ],
    ['b.c,b', '{"b":{"c":1,"d":2}}', '{"b":{"c":1,"d":2}}'],
    ['a.b,z', '{"a":5}', '{}'],
    ['items.id', '{"items":[{"id":1,"n":"a,}"},{"n":2},3]}', '{"items":[{"id":1},{},3]}'],
    ['__proto__,ä', '{"__proto__":1,"\\u00e4":2,"x":3}', '{"__proto__":1,"ä":2}'],
    ['a', '{"a":1,"b":', '{"a":1,"b":'],
    ['a', 'text', 'text'],
  ])('%s of %s are %s', (fields, value, expected) => {
    expect(String(withOnly(parseFields(fields), Buffer.from(value)))).toBe(expected)
  })
})

describe('the scheduler', () => {
  it('lets the event loop and live subscribers run during long work for others', async () => {
    const clock = new NodeClock()
    const scheduler = new Scheduler(clock)
    const order: string[] = []
    const work = () => {
      for (const endMs = clock.monotonicMs() + 3; clock.monotonicMs() < endMs;);
      order.push('behind')
    }
    for (const _ of numbers(6)) scheduler.add({ queue: 'behind', run: work })
    clock.after(1, () => scheduler.add({ queue: 'live', run: () => order.push('live') }))
    await soon(() => order.length).toBe(7)
    expect(order.indexOf('live')).toBeLessThan(3)
  })
})

/** All timers are due when any time passes. */
function steppedClock() {
  let nowMs = 0
  const timers: (() => void)[] = []
  const clock: Clock = {
    now: () => nowMs,
    monotonicMs: () => nowMs,
    endOfTick: (run) => run(),
    after: (_, run) => {
      timers.push(run)
      return { cancel: () => timers.splice(0) }
    },
  }
  const pass = (ms: number) => {
    nowMs += ms
    for (const run of timers.splice(0)) run()
  }
  return { clock, pass }
}

describe('the watch on the node', () => {
  it('reports a cut only when it lasts', () => {
    const { clock, pass } = steppedClock()
    const reported: string[] = []
    let reasons: string[] = []
    const cutOff = (reason: string) => reported.push(reason)
    new CutOffWatch({
      clock,
      whyNotReady: () => reasons,
      hasSubscribers: () => true,
      cutOff,
    }).start()
    const last = (seconds: number, ...now: string[]) => {
      reasons = now
      for (const _ of numbers(seconds)) pass(1_000)
    }
    last(4, 'election')
    last(1)
    last(4, 'fenced')
    expect(reported).toEqual([])
    last(1, 'fenced')
    expect(reported).toEqual(['fenced'])
  })
})

describe('the prefetcher of a group', () => {
  it('grows while it is taken quickly, and goes back when it is not', async () => {
    const { clock, pass } = steppedClock()
    const asked: number[] = []
    const settled: string[] = []
    const prefetcher = new Prefetcher(
      {
        next: async (count) => {
          asked.push(count)
          return numbers(count).map((offset) => ({ offset }) as LeasedRecord)
        },
        settle: async (_, { type }) => settled.push(type) > 0,
      },
      clock,
    )
    for (const _ of numbers(4)) expect(await prefetcher.next(2)).toHaveLength(2)
    pass(200)
    await prefetcher.next(2)
    expect([asked, settled]).toEqual([[2, 4, 8, 2], numbers(6).map(() => 'return')])
  })
})

describe('the backlog', () => {
  function backlogOf(maxBytes: number) {
    const { clock, pass } = steppedClock()
    const woken: Task[] = []
    const backlog = new Backlog(clock, { add: (task) => void woken.push(task) }, maxBytes)
    const aborted: string[] = []
    const hold = (name: string, chunks: readonly Buffer[]) =>
      backlog.hold({ abort: () => aborted.push(name) }, chunks)
    return { backlog, woken, aborted, hold, pass }
  }
  const task: Task = { queue: 'behind', run: () => undefined }

  it('counts shared bytes once', () => {
    const { backlog, aborted, hold } = backlogOf(100)
    const shared = [Buffer.alloc(90)]
    for (const at of numbers(50)) hold(`${at}`, shared)
    expect([backlog.hasRoomFor(task), aborted]).toEqual([true, []])
  })

  it('makes writers wait when it is full, and closes those that have stalled longest', () => {
    const { backlog, woken, aborted, hold, pass } = backlogOf(100)
    for (const name of ['a', 'b', 'c']) hold(name, [Buffer.alloc(40)])
    expect(backlog.hasRoomFor(task)).toBe(false)
    pass(1_000)
    expect([woken, aborted]).toEqual([[], []])
    pass(1_000)
    expect([woken, aborted]).toEqual([[task], ['a', 'b']])
  })

  it('closes connections at once at four times its limit', () => {
    const { aborted, hold } = backlogOf(100)
    for (const name of ['a', 'b', 'c']) hold(name, [Buffer.alloc(150)])
    expect(aborted).toEqual(['a'])
  })
})

it('a batch of many records is decoded as it is read', () => {
  const records = Array.from({ length: 1_000 }, () => ({ key: null, value: Buffer.from('a') }))
  const fetched = { partitionIndex: 0, records: [buildBatch({ records, timestampMs: 1 })] }
  const decoded = vi.spyOn(RecordCursor.prototype, 'value')
  onTestFinished(() => decoded.mockRestore())
  const read = recordsOfBatch('t', { abortedTransactions: [], ...fetched }, 500, refuseUnreadable)
  expect(read.next().value).toMatchObject({ offset: 500 })
  expect(decoded).toHaveBeenCalledTimes(1)
  expect([...read]).toHaveLength(499)
})
