import { describe, expect, it } from 'vitest'
import { Deadline, Deadlines } from '../../../../src/broker/coordinator/deadlines.ts'

function named(name: string): Deadline<string> {
  return new Deadline(() => [name])
}

function drain(deadlines: Deadlines<string>, nowMs: number): string[] {
  const names: string[] = []
  for (let due = deadlines.popDue(nowMs); due; due = deadlines.popDue(nowMs)) {
    names.push(...due.expire())
  }
  return names
}

describe('Deadlines', () => {
  it('are due in the order of their times', () => {
    const deadlines = new Deadlines<string>()
    for (const [name, dueMs] of [
      ['c', 30],
      ['a', 10],
      ['d', 40],
      ['b', 20],
    ] as const) {
      deadlines.set(named(name), dueMs)
    }
    expect(deadlines.nextMs).toBe(10)
    expect(drain(deadlines, 30)).toEqual(['a', 'b', 'c'])
    expect(drain(deadlines, 39)).toEqual([])
    expect(drain(deadlines, 40)).toEqual(['d'])
    expect(deadlines.nextMs).toBe(Number.POSITIVE_INFINITY)
  })

  it('that move to a later time are checked again then, and not before', () => {
    const deadlines = new Deadlines<string>()
    const session = named('session')
    deadlines.set(session, 10)
    deadlines.set(session, 50)
    expect(deadlines.nextMs).toBe(10)
    expect(drain(deadlines, 10)).toEqual([])
    expect(deadlines.nextMs).toBe(50)
    expect(drain(deadlines, 50)).toEqual(['session'])
  })

  it('that move to an earlier time are due then', () => {
    const deadlines = new Deadlines<string>()
    const session = named('session')
    deadlines.set(named('other'), 20)
    deadlines.set(session, 300)
    deadlines.set(session, 10)
    expect(deadlines.nextMs).toBe(10)
    expect(drain(deadlines, 300)).toEqual(['session', 'other'])
  })

  it('that are cleared are never due, and can be set again', () => {
    const deadlines = new Deadlines<string>()
    const session = named('session')
    deadlines.set(session, 10)
    deadlines.clear(session)
    deadlines.clear(session)
    expect(session.isSet).toBe(false)
    expect(drain(deadlines, 100)).toEqual([])
    deadlines.set(session, 120)
    expect(drain(deadlines, 120)).toEqual(['session'])
  })

  it('agree with a sorted list over thousands of random changes', () => {
    const deadlines = new Deadlines<string>()
    const all = Array.from({ length: 200 }, (_, index) => named(String(index)))
    const model = new Map<Deadline<string>, number>()
    let state = 12_345
    const random = (below: number) => {
      state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0
      return (state >>> 8) % below
    }
    for (let nowMs = 0; nowMs < 5_000; nowMs++) {
      const deadline = all[random(all.length)]!
      if (random(4) === 0) {
        deadlines.clear(deadline)
        model.delete(deadline)
      } else {
        const dueMs = nowMs + 1 + random(500)
        deadlines.set(deadline, dueMs)
        model.set(deadline, dueMs)
      }
      const due = [...model].filter(([, dueMs]) => dueMs <= nowMs).map(([each]) => each)
      const popped: Deadline<string>[] = []
      for (let each = deadlines.popDue(nowMs); each; each = deadlines.popDue(nowMs)) {
        popped.push(each)
      }
      expect(new Set(popped)).toEqual(new Set(due))
      for (const each of due) model.delete(each)
      expect(deadlines.size).toBe(model.size)
    }
  })
})
