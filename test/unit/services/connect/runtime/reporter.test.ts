import { expect, it } from 'vitest'
import { countsIn } from '../../../../../src/services/connect/runtime/description.ts'
import { Reporter } from '../../../../../src/services/connect/runtime/worker/reporter.ts'
import { ManualClock } from '../../../manual-clock.ts'

it('the lag of a sink is unknown while it hangs in a batch', () => {
  const clock = new ManualClock()
  const lags: (number | null)[] = []
  const task = { counts: countsIn({}), logLevel: 'INFO' } as const
  const reporter = new Reporter(clock, task, String, (report) => {
    if ('progress' in report) lags.push(report.progress.lag)
  })
  reporter.lag = 0
  reporter.start()
  clock.advance(20_000)
  reporter.lag = 0
  clock.advance(20_000)
  expect(lags).toEqual([0])
  clock.advance(20_000)
  expect(lags).toEqual([0, null])
})
