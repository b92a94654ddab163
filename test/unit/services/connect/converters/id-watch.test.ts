import { expect, it } from 'vitest'
import { ControllableClock } from '../../../../../src/env/controllable/clock.ts'
import { NodeClock } from '../../../../../src/env/node/clock.ts'
import { IdWatch } from '../../../../../src/services/connect/converters/registry/id-watch.ts'

it.each<[string, Record<number, string> | undefined, number[]]>([
  ['keeps its schemas', { 1: 'a', 2: 'b' }, []],
  ['is away', undefined, []],
  ['has lost an id', { 2: 'b' }, [1]],
  ['has reused an id, and given out a higher one', { 1: 'other', 2: 'b' }, [1]],
])('a registry that %s', async (_, later, expected) => {
  const clock = new ControllableClock(new NodeClock())
  const lost: number[] = []
  const watch = new IdWatch(clock, new AbortController().signal, (id) => lost.push(id))
  let schemas: typeof later = { 1: 'a' }
  const use = (id: number) => watch.use(id, async () => schemas![id])
  use(1)
  await clock.advance(10_000)
  schemas = later
  use(2)
  await clock.advance(30_000)
  expect(lost).toEqual(expected)
})
