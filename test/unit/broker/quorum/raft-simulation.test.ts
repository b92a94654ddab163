import { describe, expect, it } from 'vitest'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { breakMajority, type Mutant, RaftWorld, type Trouble } from './raft-world.ts'

const everything: Trouble = {
  lossOneIn: 20,
  crashOneIn: 300,
  cutOneIn: 100,
  voterChangeOneIn: 0,
  maxDelayMs: 20,
}
const nothing: Trouble = {
  lossOneIn: 0,
  crashOneIn: 0,
  cutOneIn: 0,
  voterChangeOneIn: 0,
  maxDelayMs: 3,
}

function world(seed: number, trouble: Trouble, mutant?: Mutant): RaftWorld {
  const nodes = 3 + (seed % 2) * 2
  return new RaftWorld({ random: new SeededRandom(seed), nodes, trouble, mutant })
}

// A time limit could not interrupt these synchronous tests, and would only fail them on a busy
// machine.
describe('a quorum of simulated nodes', { timeout: 0 }, () => {
  it('elects one leader and commits if there are no faults', () => {
    for (let seed = 1; seed <= 5; seed++) {
      const one = world(seed, nothing)
      one.run(2_000, 1_000)
      expect({ seed, elections: one.elections }).toEqual({ seed, elections: 1 })
      expect(one.committedEntries.length).toBeGreaterThan(20)
    }
  })

  it.each([
    ['loss, delay, repetition, partitions and crashes', everything],
    ['these faults and changes of voters', { ...everything, voterChangeOneIn: 200 }],
  ])('keeps its invariants under %s, and recovers', (_, trouble) => {
    let elections = 0
    for (let seed = 1; seed <= 25; seed++) {
      const one = world(seed, trouble)
      try {
        one.run(8_000, 4_000)
      } catch (error) {
        throw new Error(`SEED=${seed} at ${one.nowMs} ms`, { cause: error })
      }
      elections += one.elections
    }
    expect(elections).toBeGreaterThan(80)
  })

  it.each<Mutant>([
    'votes are not persisted',
    'flushes are not durable',
    'votes are given to shorter logs',
    'divergence is not detected',
    'every candidate gets a vote',
    'a minority commits',
  ])('detects when %s', (mutant) => {
    const restore = mutant === 'a minority commits' ? breakMajority() : () => undefined
    try {
      const findings: string[] = []
      for (let seed = 1; seed <= 300 && findings.length === 0; seed++) {
        try {
          world(seed, { ...everything, crashOneIn: 60 }, mutant).run(8_000, 4_000)
        } catch (error) {
          findings.push(String(error))
        }
      }
      expect(findings[0]).toMatch(
        /one-(leader|vote)-per-epoch|leader-completeness|log-matching|committed|assert|one epoch/,
      )
    } finally {
      restore()
    }
  })
})
