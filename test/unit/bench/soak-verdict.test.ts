import { describe, expect, it } from 'vitest'
import { LASTING_PROCESSES, PRODUCER, Receipts, trendsOf } from '../../../bench/soak/verdict.ts'

const STEADY = { megabytes: 100, heap: 35, files: 200, threads: 12, ms: 20 }

/** Returns what is not flat in 30 minutes, in which the broker of node 1 has these figures. */
function notFlat(figuresAt: (minute: number) => Partial<typeof STEADY>): string[] {
  const others = [...LASTING_PROCESSES, 'node 1', 'node 2', 'node 3'].map((name) => [name, STEADY])
  const samples = Array.from({ length: 900 }, (_, at) => {
    const figures = { ...STEADY, ...figuresAt(at / 30) }
    const usage = { ...Object.fromEntries(others), 'node 1 main': figures }
    return { seconds: 2 * at, usage, writes: { [PRODUCER]: [figures.ms], other: [500] } }
  })
  return trendsOf(samples).flatMap(({ what, isFlat }) => (isFlat ? [] : what))
}

describe('the soak', () => {
  it('allows a warm-up, and one bad minute', () => {
    expect(notFlat((minute) => ({ megabytes: 10 * Math.min(minute, 10) }))).toEqual([])
    expect(notFlat((minute) => (minute > 29 ? { files: 900, ms: 900 } : {}))).toEqual([])
  })

  it.each([
    ['heap', 0.5, 'node 1 main: heap'],
    ['megabytes', 2.5, 'node 1 main: megabytes'],
    ['files', 1.1, 'node 1 main: files'],
    ['threads', 0.2, 'node 1 main: threads'],
    ['ms', 3, `${PRODUCER}: p99 in ms`],
  ] as const)('fails if %s grow by %d a minute', (figure, growth, what) => {
    expect(notFlat((minute) => ({ [figure]: STEADY[figure] + growth * minute }))).toEqual([what])
  })

  it('calls nothing flat that it has not measured', () => {
    const trends = trendsOf([{ seconds: 60, usage: {}, writes: {} }])
    expect(new Set(trends.map(({ isFlat }) => isFlat))).toEqual(new Set([false]))
  })

  it('finds lost, repeated and aborted records', () => {
    const sent = { lost: true, twice: true, reread: true, unacknowledged: false }
    const receipts = new Receipts(new Map(Object.entries(sent)))
    for (const [at, id] of ['reread', 'twice', 'twice', 'aborted'].entries())
      receipts.add(id, `${at}`)
    receipts.add('reread', '0')
    expect(receipts.faults).toEqual([
      '1 missing, such as lost',
      '1 stored twice, such as twice',
      '1 unexpected, such as aborted',
    ])
  })
})
