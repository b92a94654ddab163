import { expect, it } from 'vitest'
import { StatusReport } from '../../../../../src/cli/tools/sql/status-report.ts'
import type { QueryStatus } from '../../../../../src/services/sql/continuous/contract.ts'
import { ManualClock } from '../../../manual-clock.ts'

const READY: QueryStatus = {
  phase: 'running',
  read: 0,
  written: 0,
  late: 0,
  unreadable: 0,
  lag: 0,
  stateRows: 0,
  stateBytes: 0,
  watermarkMs: undefined,
  heldBy: undefined,
  lastUnreadable: undefined,
  problem: undefined,
}

function reportOn(isWatched: boolean) {
  const clock = new ManualClock()
  const texts: string[] = []
  const complain = (text: string) => void texts.push(text)
  const screen = { terminal: { isWatched, width: 80, complain }, world: { clock }, complain }
  return { clock, texts, report: new StatusReport(screen, 'test', []) }
}

it('a log gets the last status of a query that has become idle', () => {
  const { clock, texts, report } = reportOn(false)
  for (const read of [0, 1, 2, 3]) report.show({ ...READY, read })
  expect(texts).toEqual(['0 read, 0 written, lag 0', '1 read, 0 written, lag 0'])
  clock.advance(10_000)
  expect(texts.slice(2)).toEqual(['3 read, 0 written, lag 0'])
  report.show({ ...READY, read: 4 })
  report.end({ ...READY, read: 4 })
  expect([texts.slice(3), clock.timerCount]).toEqual([['stopped: 4 read, 0 written'], 0])
})

it('a terminal gets one line, and above it the partition that holds windows open', () => {
  const { texts, report } = reportOn(true)
  report.show({ ...READY, read: 1_200, watermarkMs: 61_500 })
  report.show({ ...READY, read: 1_200, heldBy: { topic: 'events', partition: 2 } })
  expect(texts).toEqual([
    '\r\x1b[K1,200 read, 0 written, lag 0, watermark 1970-01-01T00:01:01Z',
    '\r\x1b[K',
    expect.stringMatching(/^windows wait for events-2, .*idle-timeout/),
    '\r\x1b[K1,200 read, 0 written, lag 0',
  ])
})

it('a run that ends within the pause still shows its last warning, once', () => {
  const { texts, report } = reportOn(false)
  report.show({ ...READY, warning: 'first' })
  report.show({ ...READY, warning: 'second' })
  report.end({ ...READY, warning: 'second' })
  expect(texts.filter((text) => text.startsWith('warning'))).toEqual([
    'warning: first',
    'warning: second',
  ])
})
