import { expect, it } from 'vitest'
import { AutoJoin } from '../../../../src/broker/quorum/auto-join.ts'
import { NetworkError } from '../../../../src/env/env.ts'
import { SettlingClock } from '../../manual-clock.ts'
import { recordingLogger } from '../../recording-logger.ts'

it.each([
  [['joined'], 1],
  [['lost', 'already a voter'], 1],
  [['already a voter'], 0],
  [['nobody to ask', 'already a voter'], 0],
])('after the answers %j, a controller logs %i times that it has joined', async (given, count) => {
  const [answers, clock, lines] = [[...given], new SettlingClock(), []]
  const joinVoters = async () => {
    const answer = answers.shift()
    if (answer === 'lost') throw new NetworkError('ETIMEDOUT', 'no answer')
    return answer
  }
  new AutoJoin(clock, recordingLogger(lines, ['info']), { joinVoters }).start()
  await clock.advance(1_000)
  expect([answers, lines.length]).toEqual([[], count])
})
