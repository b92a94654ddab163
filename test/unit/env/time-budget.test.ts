import { expect, it } from 'vitest'
import { NodeClock } from '../../../src/env/node/clock.ts'
import { TimeBudget } from '../../../src/env/time-budget.ts'

it('sockets are read after each slice of a long list, not after every second one', async () => {
  let turns = 0
  let isDone = false
  const countTurns = () => {
    turns++
    if (!isDone) setImmediate(countTurns)
  }
  setImmediate(countTurns)
  const budget = new TimeBudget(new NodeClock())
  for (let pauses = 0; pauses < 20; pauses++) await budget.pause()
  isDone = true
  expect(turns).toBeGreaterThanOrEqual(20)
})
