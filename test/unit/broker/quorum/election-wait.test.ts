import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { ElectionWait } from '../../../../src/broker/quorum/election-wait.ts'
import { Tally } from '../../../../src/broker/quorum/tally.ts'
import { VoterSet } from '../../../../src/broker/quorum/voter-set.ts'
import { voterOf } from './raft-world.ts'

const yes = (waitMs: number) => ({ error: ErrorCode.NONE, granted: true, waitMs })
const NO = { error: ErrorCode.NONE, granted: false }
const NEW_DISK = { error: ErrorCode.INVALID_VOTER_KEY, granted: false }
const DOWN = undefined

function election(ownMs: number, answers) {
  const tally = new Tally(0, true, ownMs)
  for (const [at, answer] of answers.entries()) if (answer) tally.count(at + 1, answer)
  const voters = new VoterSet([voterOf(0), ...answers.map((_, at) => voterOf(at + 1))])
  const wait = new ElectionWait(ownMs)
  const waitFrom = (startMs: number) => {
    let waitMs = 0
    while (!wait.isOver(tally, voters, startMs + waitMs)) waitMs++
    return waitMs
  }
  return { wait, waitFrom }
}

it.each([
  ['both have caught up', 0, 0, [yes(0), DOWN]],
  ['the candidate has restarted', 100, 100, [yes(0), DOWN]],
  ['its voter has restarted', 300, 0, [yes(300), DOWN]],
  ['all three agree', 0, 100, [yes(100), yes(100)]],
  ['the third has a new disk', 0, 100, [yes(100), NEW_DISK]],
  ['the third declines', 5_000, 100, [yes(100), NO]],
  ['the third declines two that have caught up', 0, 0, [yes(0), NO]],
  ['three of five agree', 100, 100, [yes(0), yes(0), DOWN, DOWN]],
  ['four of five agree', 0, 100, [yes(100), yes(100), yes(100), DOWN]],
])(
  'if %s, an election waits for %i ms, and as long again after a reset',
  (_, waitMs, ownMs, answers) => {
    const { wait, waitFrom } = election(ownMs, answers)
    expect(waitFrom(7_000)).toBe(waitMs)
    wait.reset()
    expect(waitFrom(20_000)).toBe(waitMs)
  },
)
