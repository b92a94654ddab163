import { expect, it } from 'vitest'
import { PartitionEvents } from '../../../../src/broker/replica/partition-events.ts'
import { ManualClock } from '../../manual-clock.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'

function logged() {
  const [clock, lines] = [new ManualClock(), [] as LogLine[]]
  const events = new PartitionEvents(clock, recordingLogger(lines))
  const add = (index: number, brokerId = 1) =>
    events.add('info', { topic: 't', index }, { brokerId }, 'moved')
  return { clock, lines, events, add }
}

it('partitions to which the same happens share a line, and count once', () => {
  const { clock, lines, add } = logged()
  for (let index = 0; index < 200; index++) add(index % 100)
  add(7, 2)
  clock.advance(2_000)
  expect(lines.map(({ fields }) => fields)).toEqual([
    { brokerId: 1, partitions: 100, examples: ['t-0', 't-1', 't-2'] },
    { brokerId: 2, partitions: 1, examples: ['t-7'] },
  ])
  expect(clock.timerCount).toBe(0)
})

it('an event that goes on gets a line every ten seconds, and a stop loses nothing', () => {
  const { clock, lines, events, add } = logged()
  for (let second = 0; second < 25; second++) {
    add(second)
    clock.advance(1_000)
  }
  events.stop()
  expect(lines.map(({ fields }) => fields['partitions'])).toEqual([10, 10, 5])
  expect(clock.timerCount).toBe(0)
})
