import { describe, expect, it } from 'vitest'
import { nextStep } from '../../../../src/broker/replica/leader/comparison-step.ts'
import { LogComparison } from '../../../../src/broker/replica/leader/log-comparison.ts'
import { relationOf } from '../../../../src/broker/replica/leader/log-relation.ts'
import { allTriples, fetchedLog, ownLog, sharedLength } from './small-logs.ts'

const PLAIN = { isEligible: false, isRecorded: false, isUnclean: false }
const ELIGIBLE = { isEligible: true }
const RECORDED = { isRecorded: true }
const LEADER = {
  isComplete: false,
  logStartOffset: 0,
  electedMs: 100,
  timeoutMs: 50,
  othersDueMs: 200,
}

describe('with one bad disk, of all small logs of three replicas', () => {
  /** Lets leaders compare in turn. Returns the last, and the replicas that keep what they truncate. */
  function choose(replicas, first: number, second: number) {
    const leaders = [first]
    for (;;) {
      const leader = leaders.at(-1)!
      const followers = [0, 1, 2]
        .filter((id) => id !== leader)
        .map((brokerId) => {
          const isEligible = brokerId === second && !leaders.includes(second)
          const { fetched } = replicas[brokerId]
          const relation = relationOf(replicas[leader].own, fetched, { isEligible })
          const { fetchOffset, lastFetchedEpoch } = fetched
          const report = { fetchOffset, lastFetchedEpoch, relation, logStartOffset: 0 }
          return { brokerId, isInService: true, report }
        })
      const step = nextStep(LEADER, followers, 100)
      if (step.type !== 'hand over')
        return { leader, keeping: [...leaders, ...(step.uncompared ?? [])] }
      if (leaders.push(step.brokerId) > 4) throw new Error(`no end: ${JSON.stringify(replicas)}`)
    }
  }

  /** Replica 0 has all committed records. Replica 1 should have them too, and replica 2 may lag. */
  function* outcomes(isCheckpointed: boolean) {
    const known = new Map()
    const replicaOf = (log: string, highWatermark: number) => {
      const key = `${log} ${highWatermark}`
      if (!known.has(key))
        known.set(key, { own: ownLog(log, highWatermark), fetched: fetchedLog(log, highWatermark) })
      return known.get(key)
    }
    for (const logs of allTriples()) {
      for (let end = 1; end <= logs[0].length; end++) {
        const committed = logs[0].slice(0, end)
        const replicas = logs.map((log) =>
          replicaOf(log, isCheckpointed ? sharedLength(log, committed) : 0),
        )
        for (const first of [0, 1]) {
          const { leader, keeping } = choose(replicas, first, 1 - first)
          yield { logs, committed, first, chosen: logs[leader]!, keeping }
        }
      }
    }
  }

  it('the chosen one has every record whose commit a disk has noted', () => {
    const all = [...outcomes(true)]
    expect(all.length).toBeGreaterThan(30_000)
    expect(all.find(({ chosen, committed }) => !chosen.startsWith(committed))).toBeUndefined()
  })

  it('otherwise only a later epoch at the same offsets wins over them, and they are set aside', () => {
    const losses = [...outcomes(false)].filter((it) => !it.chosen.startsWith(it.committed))
    const isExcused = ({ logs, chosen, keeping }) =>
      chosen.at(-1) > logs[0].at(-1) && keeping.includes(0)
    expect(losses.find((loss) => !isExcused(loss))).toBeUndefined()
  })
})

const lostEnd = (from: number, to: number) => ({ logEndOffset: to, damage: [{ from, to }] })
const deletedLog = (log: string) =>
  fetchedLog('-'.repeat(log.length), 0, { lastFetchedEpochId: fetchedLog(log).lastFetchedEpochId })
const COMPACTED = { isCompacted: true }
const OLD_RELEASE = { lastFetchedEpochId: 0, recentEpochs: [] }

it.each([
  ['is equal', 'prefix', ownLog('112'), fetchedLog('112')],
  ['is shorter', 'prefix', ownLog('112'), fetchedLog('11')],
  ['is empty', 'prefix', ownLog(''), fetchedLog('')],
  ['ends at the log start', 'prefix', ownLog('--2'), fetchedLog('11')],
  ['has no ids', 'prefix', ownLog('112'), fetchedLog('11', 0, OLD_RELEASE)],
  ['has more of the last epoch', 'longer', ownLog('1'), fetchedLog('11', 0, OLD_RELEASE)],
  ['has more of epoch 0', 'longer', ownLog('0'), fetchedLog('00'), RECORDED],
  ['goes on with a later epoch', 'longer', ownLog('11'), fetchedLog('112')],
  ['has records where the leader has none', 'longer', ownLog(''), fetchedLog('1'), RECORDED],
  ['has more of an earlier epoch', 'replaced', ownLog('12'), fetchedLog('111', 1)],
  ['has that, and is eligible', 'unclear', ownLog('12'), fetchedLog('111', 1), ELIGIBLE],
  ['has committed that', 'longer', ownLog('12', 1), fetchedLog('111', 2), ELIGIBLE],
  [
    'has committed that, as has the leader',
    'unclear',
    ownLog('12', 2),
    fetchedLog('111', 2),
    ELIGIBLE,
  ],
  [
    'has committed an epoch that compaction has removed',
    'unclear',
    ownLog('113', 0, COMPACTED),
    fetchedLog('12', 2),
    ELIGIBLE,
  ],
  [
    'has committed others than a compacted log has',
    'longer',
    ownLog('12', 0, COMPACTED),
    fetchedLog('11', 2),
    ELIGIBLE,
  ],
  [
    'does not say what it has committed',
    'unclear',
    ownLog('12'),
    fetchedLog('111', 1, OLD_RELEASE),
    ELIGIBLE,
  ],
  ['has a later epoch in place of records', 'unclear', ownLog('11'), fetchedLog('12', 1)],
  [
    'has that after an unclean election',
    'longer',
    ownLog('11'),
    fetchedLog('12'),
    { isUnclean: true },
  ],
  ['has committed a later epoch', 'longer', ownLog('111'), fetchedLog('12', 2)],
  ['has committed up to the end', 'longer', ownLog('11'), fetchedLog('--2', 2)],
  ['has not committed up to deleted offsets', 'unclear', ownLog('--'), fetchedLog('111', 1)],
  [
    'is eligible, and shares what is committed',
    'longer',
    ownLog('11', 1),
    fetchedLog('12'),
    ELIGIBLE,
  ],
  [
    'is eligible, and has committed as much',
    'longer',
    ownLog('11', 1),
    fetchedLog('-2', 1),
    ELIGIBLE,
  ],
  [
    'is eligible, and nothing committed is left',
    'longer',
    ownLog('-1', 1),
    fetchedLog('12'),
    ELIGIBLE,
  ],
  [
    'is eligible, and lacks what is committed',
    'unclear',
    ownLog('11', 2),
    fetchedLog('12', 1),
    ELIGIBLE,
  ],
  ['comes late, and continues the log', 'longer', ownLog('11'), fetchedLog('11b'), RECORDED],
  [
    'comes late, with other committed records',
    'unclear',
    ownLog('12'),
    fetchedLog('11c', 3),
    RECORDED,
  ],
  [
    'comes late, but is eligible',
    'longer',
    ownLog('12'),
    fetchedLog('113', 3),
    { ...RECORDED, ...ELIGIBLE },
  ],
  ['has more of an epoch with another id', 'unclear', ownLog('12'), fetchedLog('1bb', 3), RECORDED],
  ['has as much of an epoch with another id', 'replaced', ownLog('12'), fetchedLog('1b')],
  ['has reached the epoch of the leader', 'longer', ownLog('1'), fetchedLog('15')],
  ['has reached it without ids', 'unclear', ownLog('1'), fetchedLog('15', 2, OLD_RELEASE)],
  ['is deleted up to the end', 'prefix', ownLog('11'), fetchedLog('--')],
  ['is deleted, with the same id', 'prefix', ownLog('12'), deletedLog('12')],
  ['is deleted, with another id', 'unclear', ownLog('12'), deletedLog('1b')],
  ['is deleted beyond the end', 'longer', ownLog('11'), fetchedLog('---')],
  [
    'is deleted beyond the end, and comes late',
    'unclear',
    ownLog('11'),
    fetchedLog('---'),
    RECORDED,
  ],
  ['has failed', 'unclear', ownLog('11'), fetchedLog('', 0, { fetchOffset: -1 })],
  ['is healing', 'unclear', ownLog('11'), fetchedLog('1', 0, { logStartOffset: -1 })],
  ['has all but a lost end', 'longer', ownLog('11', 2, lostEnd(2, 4)), fetchedLog('11')],
  [
    'lacks committed records of a lost end',
    'unclear',
    ownLog('11', 4, lostEnd(2, 4)),
    fetchedLog('111'),
  ],
  [
    'has the committed records of a lost end',
    'longer',
    ownLog('11', 3, lostEnd(2, 4)),
    fetchedLog('111'),
  ],
  [
    'ends in damage',
    'unclear',
    ownLog('113', 0, { damage: [{ from: 1, to: 2 }] }),
    fetchedLog('12'),
  ],
  [
    'ends before damage',
    'replaced',
    ownLog('113', 0, { damage: [{ from: 2, to: 3 }] }),
    fetchedLog('12'),
  ],
])('a log that %s counts as %s', (_, relation, own, fetched, standing = {}) => {
  expect(relationOf(own, fetched, { ...PLAIN, ...standing })).toBe(relation)
})

const DOWN = { isInService: false }
const says = (relation: string, log = '1', more = {}, deletedEnd = 0) => ({
  report: { ...fetchedLog(log), relation, deletedEnd, sinceMs: 110 },
  ...more,
})
const [WAIT, SERVE] = [{ type: 'wait' }, { type: 'serve', startLater: [] }]
const handOver = (brokerId: number) => ({ type: 'hand over', brokerId })
const record = (...uncompared: number[]) => ({ type: 'record', uncompared })

it.each([
  ['serves if no log has more', 110, [says('prefix'), says('replaced')], SERVE],
  ['waits for a follower in service', 149, [says('prefix'), {}], WAIT],
  ['records it after the timeout', 150, [says('prefix'), {}], record(2)],
  ['waits for one that is down', 199, [says('prefix'), DOWN], WAIT],
  ['waits for it before it hands over', 199, [says('longer'), DOWN], WAIT],
  ['records it when it is overdue', 200, [says('prefix'), DOWN], record(2)],
  ['records an unclear log', 110, [says('unclear'), says('prefix')], record(1)],
  ['neither awaits nor records one again', 110, [says('unclear', '1', RECORDED), RECORDED], SERVE],
  [
    'hands over to the later epoch',
    500,
    [says('longer', '111'), says('longer', '12')],
    handOver(2),
  ],
  [
    'hands over to the higher offset',
    500,
    [says('longer', '11'), says('longer', '111')],
    handOver(2),
  ],
  ['hands over to a node that is starting', 159, [says('longer', '1', DOWN)], handOver(1)],
  ['records a longer log whose node stays away', 160, [says('longer', '1', DOWN)], record(1)],
  [
    'deletes what a former leader is shown to have deleted',
    110,
    [says('replaced', '-1', {}, 1), says('prefix', '--1')],
    { type: 'repeat deletion', offset: 1 },
  ],
  [
    'deletes nothing only because a follower has, and names that follower',
    110,
    [says('prefix', '--1'), says('prefix', '-1', RECORDED, 1)],
    { type: 'serve', startLater: [1] },
  ],
  ['awaits nobody if it is complete', 110, [{}], SERVE, { isComplete: true }],
  [
    'hands over to a late log even then',
    110,
    [{}, says('longer', '1', RECORDED)],
    handOver(2),
    { isComplete: true },
  ],
])('a leader %s', (_, nowMs, others, step, own = {}) => {
  const followers = others.map((each, at) => ({
    brokerId: at + 1,
    isInService: true,
    ...PLAIN,
    ...each,
  }))
  expect(nextStep({ ...LEADER, ...own }, followers, nowMs)).toEqual(step)
})

describe('the reports of followers', () => {
  /** Broker 0 leads with the log '12'. The partition has gone on without broker 2. */
  function leading(isComplete: boolean, ofLog = {}) {
    const own = ownLog('12')
    const world = { nowMs: 0, isInService: true }
    const replication = {
      brokerId: 0,
      clock: { monotonicMs: () => world.nowMs },
      eligibleEpoch: () => (world.isInService ? 1 : undefined),
      comparisonTimeoutMs: () => 50,
      othersDueMs: () => 0,
    }
    const log = {
      ...own,
      config: { 'cleanup.policy': [] },
      epochIds: { from: () => own.epochs, ended: () => [] },
      ...ofLog,
    }
    const partition = { ...own, log, leaderEpochStartOffset: log.logEndOffset }
    const image = { replicas: [0, 1, 2], elr: [], uncomparedReplicas: [2] }
    return { world, log, comparison: new LogComparison(replication, partition, image, isComplete) }
  }

  it('make nobody truncate until the leader serves', async () => {
    const { comparison } = leading(false)
    const { pending } = comparison
    expect(comparison.report(1, fetchedLog('1'))).toBe(false)
    expect(comparison.report(2, fetchedLog('11'))).toBe(true)
    expect(comparison.next()).toEqual(SERVE)
    comparison.end()
    await pending
    expect(comparison.report(2, fetchedLog('11'))).toBe(false)
    comparison.forget(1)
    expect(comparison.next()).toEqual(SERVE)
  })

  it('let a late log take over, unless the leader has written', () => {
    const [idle, busy] = [leading(true), leading(true)]
    expect(idle.comparison.report(1, fetchedLog('1222'))).toBe(false)
    busy.log.logEndOffset++
    expect(busy.comparison.report(2, fetchedLog('1222'))).toBe(false)
    expect(busy.comparison.pending).toBeUndefined()
    expect(idle.comparison.report(2, fetchedLog('1222'))).toBe(true)
    expect(idle.comparison.pending).toBeDefined()
    expect(idle.comparison.next()).toEqual(handOver(2))
  })

  it('hold clients up only once for a node that does not enter service', () => {
    const { world, comparison } = leading(true)
    world.isInService = false
    comparison.report(2, fetchedLog('122'))
    expect(comparison.pending).toBeDefined()
    world.nowMs = 50
    comparison.report(2, fetchedLog('122'))
    expect(comparison.next()).toEqual(SERVE)
    comparison.end()
    comparison.report(2, fetchedLog('122'))
    expect(comparison.pending).toBeUndefined()
    world.isInService = true
    comparison.report(2, fetchedLog('122'))
    expect(comparison.pending).toBeDefined()
  })

  it('are compared with what is left of a log that has lost its end', () => {
    const { comparison } = leading(false, { hasLostEnd: true, ...lostEnd(2, 4) })
    comparison.report(1, fetchedLog('122'))
    expect(comparison.next()).toEqual(handOver(1))
  })

  it('count no more once their node has restarted', () => {
    const { comparison } = leading(false)
    comparison.report(1, fetchedLog('122'))
    comparison.forget(1)
    expect(comparison.next()).toEqual(WAIT)
  })
})
