// Plays every order of a few events, and compares each decision with what the consumers really do.
import { describe, expect, it } from 'vitest'
import {
  HANDLER_MS,
  haveFetched,
  IDLE_GAP_MS,
  isOfGroup,
  NEXT_REQUEST_MS,
  progressOf,
  readinessOf,
} from '../../../src/embed/consumers/verdicts.ts'

/** Returns each order in which the events of these actors can mix. Each keeps its own order. */
function ordersOf(...actors: string[][]): string[][] {
  const orders = actors.flatMap(([first, ...rest], at) =>
    first === undefined ? [] : ordersOf(...actors.with(at, rest)).map((it) => [first, ...it]),
  )
  return orders.length === 0 ? [[]] : orders
}

const actor = (name: string, ...events: string[]) => events.map((event) => `${name} ${event}`)

/** Yields what a broker has seen after each event. A fetch of a member outlasts its leaving. */
function* played(order: string[]) {
  const [members, fetches] = [new Map<string, number>(), new Map<string, number>()]
  let leftAtMs = -1
  for (const [atMs, text] of order.entries()) {
    const [name, event] = text.split(' ')
    const isFirstFetch = event === 'fetches' && !fetches.has(name)
    const fetchedBefore = new Map(fetches)
    if (event === 'joins') members.set(name, atMs)
    if (event === 'fetches') fetches.set(name, atMs)
    if (event === 'leaves') leftAtMs = members.delete(name) ? atMs : leftAtMs
    yield { name, isFirstFetch, members, fetches, fetchedBefore, leftAtMs }
  }
}

describe('members with one client id', () => {
  const life = ['joins', 'fetches', 'fetches', 'leaves']

  it('get their first fetch counted for a group', () => {
    const orders = ordersOf(
      actor('a', ...life),
      actor('b', ...life),
      actor('c', 'joins', 'fetches'),
    )
    expect(orders).toHaveLength(3_150)
    const wrong = orders.filter((order) => {
      for (const { isFirstFetch, members, fetchedBefore, leftAtMs } of played(order)) {
        const fetchedAtMs = [...fetchedBefore.values()]
        if (isFirstFetch && !isOfGroup({ memberCount: members.size, fetchedAtMs, leftAtMs }))
          return true
      }
      return false
    })
    expect(wrong).toEqual([])
  })

  it('do not claim a further connection once each of them fetches', () => {
    expect(isOfGroup({ memberCount: 2, fetchedAtMs: [1, 2], leftAtMs: 0 })).toBe(false)
    expect(isOfGroup({ memberCount: 0, fetchedAtMs: [], leftAtMs: 0 })).toBe(false)
  })

  it('have fetched only if each has since its assignment, and at the latest after one round', () => {
    const again = actor('b', 'joins', 'fetches', 'joins', 'fetches')
    const wrong = ordersOf(actor('a', ...life), again, actor('c', 'joins', 'fetches')).filter(
      (order) => {
        for (const { members, fetches, leftAtMs } of played(order)) {
          const [assignedAtMs, fetchedAtMs] = [[...members.values()], [...fetches.values()]]
          const haveAll = (sinceMs: (assignedAtMs: number) => number) =>
            [...members].every(([name, atMs]) => fetches.get(name) > sinceMs(atMs))
          const isWrong = haveFetched({ assignedAtMs, fetchedAtMs, leftAtMs })
            ? !haveAll((atMs) => atMs)
            : haveAll(() => Math.max(leftAtMs, ...assignedAtMs))
          if (isWrong) return true
        }
        return false
      },
    )
    expect(wrong.slice(0, 3)).toEqual([])
  })
})

describe('a member', () => {
  it.each([undefined, 0, 1, 2])('that has fetched is ready, with %s open look-ups', (lookUps) => {
    for (const silentMs of [0, NEXT_REQUEST_MS]) {
      expect(readinessOf({ hasFetched: true, lookUps, silentMs })).toBe('ready')
    }
  })

  it.each([
    [0, ['awaited', 'ready', 'ready']],
    [1, ['awaited', 'awaited', 'late']],
    [undefined, ['awaited', 'awaited', 'late']],
  ])('without a fetch and with %s open look-ups is %j as time passes', (lookUps, verdicts) => {
    const times = [0, IDLE_GAP_MS, NEXT_REQUEST_MS]
    expect(times.map((silentMs) => readinessOf({ hasFetched: false, lookUps, silentMs }))).toEqual(
      verdicts,
    )
  })
})

describe.each([undefined, 0, 8_000])('a reader, with quietMs %s,', (quietMs) => {
  const orders = ordersOf(['write', 'write'], ['fetch', 'fetch', 'fetch'])

  it.each(orders.map((it) => it.join(' ')))('after %s', (order) => {
    const log = { end: 0, sent: 0, offset: 0 }
    for (const event of order.split(' ')) {
      if (event === 'write') log.end++
      else Object.assign(log, { offset: log.sent, sent: log.end })
    }
    const [isAtEnd, holdsRecords] = [log.offset === log.end, log.sent > log.offset]
    const progressAt = (silentMs: number) =>
      progressOf({ isAtEnd, holdsRecords, hasWorked: log.sent > 0, silentMs, quietMs })
    const longMs = Math.max(quietMs ?? HANDLER_MS, NEXT_REQUEST_MS)
    expect(progressAt(0)).toBe(isAtEnd ? 'finished' : 'behind')
    if (quietMs !== 0) expect(progressAt(longMs - 1)).toBe(isAtEnd ? 'silent' : 'behind')
    expect(progressAt(longMs)).toBe(holdsRecords ? 'behind' : 'finished')
  })
})
