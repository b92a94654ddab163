import type { History } from '../history.ts'
import type { Check } from './check.ts'
import { brokenReads } from './register.ts'

export const committedOffsets: Check = {
  name: 'committed-offsets',
  promise: 'the committed offset of a group and partition is a register',
  find(history) {
    const found: string[] = []
    const lastEra = Math.max(0, ...history.operations.map(({ era }) => era))
    for (let era = 0; era <= lastEra; era++) {
      // A declared loss may revert commits, so those of earlier eras count as uncertain.
      for (const [register, broken] of brokenIn(history, era)) {
        found.push(...broken.map((line) => `${register}: ${line}`))
      }
    }
    return found
  },
}

function* brokenIn(history: History, era: number): Iterable<[string, string[]]> {
  const commits = history.of('commit').filter((commit) => commit.era <= era)
  const byRegister = Map.groupBy(commits, ({ group, key }) => `${group} on ${key}`)
  const reads = history.ok('committed').filter((read) => read.era === era)
  for (const [register, ofRegister] of Map.groupBy(
    reads,
    ({ group, key }) => `${group} on ${key}`,
  )) {
    const writes = (byRegister.get(register) ?? []).map((commit) => ({
      ...commit,
      value: String(commit.offset),
      outcome: commit.era < era && commit.outcome === 'ok' ? ('info' as const) : commit.outcome,
    }))
    const values = ofRegister.map((read) => ({ ...read, value: String(read.offset) }))
    yield [register, brokenReads(writes, values, '-1')]
  }
}
