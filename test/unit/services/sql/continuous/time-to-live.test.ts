import { expect, it, onTestFinished, vi } from 'vitest'
import { BOUNDED, clusterWith, printed, rowsIn, send } from './with-query.ts'

const BY_KEY = "SET 'ottla.state.ttl.scope' = 'key';"
const EVENTS = "CREATE TABLE out WITH ('format' = 'debezium-json') AS"
const JOIN = 'INSERT INTO out SELECT a.n FROM a JOIN b ON a.k = b.k'
const THROTTLE = `INSERT INTO out SELECT n FROM a QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY PROCTIME()) = 1`

/** Sends one record for each step, 40 s apart and each in a run of its own. `a1` goes to `a`. */
async function resultOf(steps: string, scriptAt: (step: number) => string) {
  const client = await clusterWith({ a: 1, b: 1 })
  const { clock } = client.world
  const now = clock.now.bind(clock)
  onTestFinished(() => void vi.restoreAllMocks())
  for (const [step, [topic = '', n]] of steps.split(' ').entries()) {
    vi.spyOn(clock, 'now').mockImplementation(() => now() + step * 40_000)
    await send(client, topic, [{ k: 'busy', n: Number(n) }])
    await printed(
      client,
      `SET 'table.exec.state.ttl' = '1 min'; CREATE TABLE a (k STRING, n INT) ${BOUNDED};
      CREATE TABLE b LIKE a; ${scriptAt(step)}`,
    )
  }
  return JSON.stringify(await rowsIn(client, 'out'))
    .match(/\d+|(?<="op":")\w/g)
    ?.join(' ')
}

it.each([
  ['a join', JOIN, 'a1 a2 a3 b0', '3'],
  ['a join by the former rule', BY_KEY + JOIN, 'a1 a2 a3 b0', '1 2 3'],
  ['a throttle', THROTTLE, 'a1 a2 a3 a4', '1 3'],
  ['a throttle by the former rule', BY_KEY + THROTTLE, 'a1 a2 a3 a4', '1'],
  [
    'a total',
    'CREATE TABLE out (k STRING PRIMARY KEY NOT ENFORCED, n BIGINT); INSERT INTO out SELECT k, COUNT(*) FROM a GROUP BY k',
    'a1 a1 a1',
    '1 2 3',
  ],
  [
    'a distinct count',
    'CREATE TABLE out (k STRING PRIMARY KEY NOT ENFORCED, n BIGINT); INSERT INTO out SELECT k, COUNT(DISTINCT n) FROM a GROUP BY k',
    'a1 a1 a1',
    '1 2',
  ],
  [
    'an outer join, which takes back no row that it has not given',
    `${EVENTS} SELECT a.n, b.n AS m FROM a LEFT JOIN b ON a.k = b.k`,
    'b1 a2 b3',
    '2 1 c 2 3 c',
  ],
])('the state of a busy key in %s', async (_, script, steps, expected) => {
  expect(await resultOf(steps, () => script)).toBe(expected)
})

it('the rows of a key keep its age when the rule changes', async () => {
  expect(await resultOf('a1 a2 a3 b0', (step) => (step < 2 ? BY_KEY : '') + JOIN)).toBe('3')
})
