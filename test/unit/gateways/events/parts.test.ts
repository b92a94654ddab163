import { describe, expect, it } from 'vitest'
import type { Clock } from '../../../../src/env/env.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { Backlog } from '../../../../src/gateways/http/events/backlog.ts'
import { Cursor } from '../../../../src/gateways/http/events/cursor.ts'
import { parseFields, withOnly } from '../../../../src/gateways/http/events/fields.ts'
import { Scheduler, type Task } from '../../../../src/gateways/http/events/scheduler.ts'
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
      for (const endMs = clock.monotonicMs() + 3; clock.monotonicMs() < endMs; );
      order.push('behind')
    }
    for (const _ of numbers(6)) scheduler.add({ queue: 'behind', run: work })
    clock.after(1, () => scheduler.add({ queue: 'live', run: () => order.push('live') }))
    await soon(() => order.length).toBe(7)
    expect(order.indexOf('live')).toBeLessThan(3)
  })
})

describe('the backlog', () => {
  function backlogOf(maxBytes: number) {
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
    const woken: Task[] = []
    const backlog = new Backlog(clock, { add: (task) => void woken.push(task) }, maxBytes)
    const aborted: string[] = []
    const hold = (name: string, chunks: readonly Buffer[]) =>
      backlog.hold({ abort: () => aborted.push(name) }, chunks)
    const pass = (ms: number) => {
      nowMs += ms
      for (const run of timers.splice(0)) run()
    }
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
