import { expect, it } from 'vitest'
import { ControllableClock } from '../../../../../src/env/controllable/clock.ts'
import { NodeClock } from '../../../../../src/env/node/clock.ts'
import { IdWatch } from '../../../../../src/services/connect/converters/registry/id-watch.ts'

type Schemas = Record<number, string> | undefined

/** Watches these ids of a registry, whose schemas `later` replaces for some rounds. */
function watching(first: Record<number, string>) {
  const clock = new ControllableClock(new NodeClock())
  const losses: string[] = []
  const signal = new AbortController().signal
  const watch = new IdWatch(clock, signal, (id, loss) => losses.push(`${id} ${loss}`))
  let schemas: Schemas = first
  const find = (id: number) =>
    schemas![id] === undefined
      ? undefined
      : { id, schemaType: 'AVRO', schema: schemas![id], references: [] }
  for (const id of Object.keys(first).map(Number)) watch.use(id, id, async () => find(id), find(id))
  const later = async (next: Schemas, rounds = 3) => {
    schemas = next
    for (let round = 0; round < rounds; round++) await clock.advance(10_000)
  }
  return { losses, later }
}

const BOTH = { 1: '"int"', 2: '"long"' }
const MANY = Object.fromEntries(Array.from({ length: 25 }, (_, at) => [at + 1, '"int"']))

it.each<[string, Schemas[], string[]]>([
  ['keeps its schemas', [BOTH], []],
  ['is away', [undefined], []],
  ['lacks an id for a while', [{ 2: '"long"' }, BOTH], ['1 missing']],
  ['has reused an id below the highest', [{ ...BOTH, 1: '"bytes"' }], ['1 replaced']],
  [
    'lacks an id, and then reuses it',
    [{ 1: '"int"' }, { ...BOTH, 2: '"bytes"' }],
    ['2 missing', '2 replaced'],
  ],
])('a registry that %s', async (_, states, expected) => {
  const { losses, later } = watching(BOTH)
  for (const state of states) await later(state)
  await expect.poll(() => losses).toEqual(expected)
})

it('asks for many ids in turn', async () => {
  const { losses, later } = watching(MANY)
  const { 22: _, ...rest } = MANY
  await later(rest, 1)
  expect(losses).toEqual([])
  await later(rest, 2)
  expect(losses).toEqual(['22 missing'])
})

it('asks for all ids at once when the highest is lost', async () => {
  const { losses, later } = watching(MANY)
  await later(Object.fromEntries(Object.entries(MANY).slice(0, 23)), 1)
  expect(losses).toEqual(['25 missing', '24 missing'])
})
