import { expect, it } from 'vitest'
import { idleProbe } from '../../../src/embed/waits/idle-rule.ts'
import { NotYet } from '../../../src/env/until.ts'

const BEATING = { gone: [], unfinished: [], recent: ['a client writes'], hasOnlyWrites: true }
const SILENT = { gone: [], unfinished: ['a consumer has stopped fetching'], recent: [] }
const WORKED = { gone: [], unfinished: [], recent: ['consumers have not been quiet'] }
const HOLDS_BEAT = { gone: [], unfinished: ['a beat'], recent: [], ofBeats: ['leave it out'] }

/** Returns a function that looks at a time, and finds the given unrest. The wait ends at 3 s. */
function waiting() {
  const now = { ms: 0, unrest: undefined }
  const times = { lookMs: 2_000, quietMs: 2_000, timeoutMs: 3_000 }
  const probe = idleProbe({ monotonicMs: () => now.ms }, async () => now.unrest, times)
  return (ms: number, unrest) => {
    Object.assign(now, { ms, unrest })
    return probe()
  }
}

it('a wait beside a heartbeat passes although a consumer is between two fetches at its end', async () => {
  const look = waiting()
  expect(await look(2_900, BEATING)).toBeInstanceOf(NotYet)
  expect(await look(3_100, SILENT)).toBeInstanceOf(NotYet)
  expect(await look(3_110, BEATING)).toBe(true)
})

it('it fails if that consumer has not rested for a second', async () => {
  const look = waiting()
  await look(2_900, BEATING)
  expect(await look(3_899, SILENT)).toBeInstanceOf(NotYet)
  await expect(look(3_900, SILENT)).rejects.toThrow('stopped fetching')
})

it.each([
  ['holds a beat', HOLDS_BEAT],
  ['is between two fetches', SILENT],
])('the quiet time after late work goes on while a consumer %s', async (_, unrest) => {
  const look = waiting()
  await look(4_400, WORKED)
  expect(await look(4_410, unrest)).toBeInstanceOf(NotYet)
  expect(await look(4_500, { ...WORKED, recent: [] })).toBe(true)
})

it('a consumer that holds a beat at each look gets a second more', async () => {
  const look = waiting()
  expect(await look(3_999, HOLDS_BEAT)).toBeInstanceOf(NotYet)
  await expect(look(4_000, HOLDS_BEAT)).rejects.toThrow('a beat\nleave it out')
})

it('consumers that never rest fail a wait at the end of its quiet time', async () => {
  const look = waiting()
  expect(await look(4_999, WORKED)).toBeInstanceOf(NotYet)
  await expect(look(5_000, WORKED)).rejects.toThrow('not been quiet')
})

it('a wait that has seen no rest fails at its timeout', async () => {
  const look = waiting()
  expect(await look(2_999, SILENT)).toBeInstanceOf(NotYet)
  await expect(look(3_000, SILENT)).rejects.toThrow('stopped fetching')
})
