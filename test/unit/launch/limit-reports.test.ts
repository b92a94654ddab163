import { expect, it } from 'vitest'
import { watchLimits } from '../../../src/launch/limit-reports.ts'
import { SettlingClock } from '../manual-clock.ts'
import { type LogLine, recordingLogger } from '../recording-logger.ts'

it('logs a limit once an hour, and warns only of what cannot make room', async () => {
  const clock = new SettlingClock()
  const lines: LogLine[] = []
  const limit = { key: 'things.max', used: 0, evictable: 0, max: 100 }
  const off = { key: 'others.max', used: 0, max: 0 }
  const watching = watchLimits(clock, recordingLogger(lines), () => [off, limit])
  const linesAt = async (used: number, evictable: number, minutes = 1) => {
    Object.assign(limit, { used, evictable })
    await clock.advance(minutes * 60_000)
    return lines.splice(0).map(({ level, message }) => `${level}: ${message}`)
  }
  expect(await linesAt(79, 0)).toEqual([])
  expect(await linesAt(100, 21)).toEqual([
    'info: idle entries make room at the limit of things.max',
  ])
  expect(await linesAt(100, 20)).toEqual(['warn: the limit of things.max is nearly reached'])
  expect(await linesAt(100, 0)).toEqual(['warn: the limit of things.max is reached'])
  expect(await linesAt(100, 0, 60)).toHaveLength(1)
  watching.cancel()
  expect(await linesAt(100, 0, 60)).toEqual([])
})
