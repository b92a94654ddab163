import { expect, it } from 'vitest'
import { BOUNDED, clusterWith, printed, recordOf, recordsIn, send, store } from './with-query.ts'

const BIDS = `CREATE TABLE bids (who STRING, price INT, twice AS price * 2, ts TIMESTAMP(3),
  WATERMARK FOR ts AS ts) ${BOUNDED};`
const TEN = "INTERVAL '10' SECOND"

async function clusterWithBids() {
  const client = await clusterWith({ bids: 1, people: 1 })
  const bids = [
    ['a', 5, 1],
    ['A', 0, 9],
    ['b', 9, 12],
    ['A', 1, 15],
    ['a', 2, 21],
  ] as const
  await send(
    client,
    'bids',
    bids.map(([who, price, second]) => ({ who, price, ts: second * 1_000 })),
  )
  await store(client, [recordOf('people', { who: 'a', city: 'Oslo' }, 0, 'a')])
  return client
}

it('runs windows in GROUP BY: after filters, joins and each other', {
  tags: 'system',
}, async () => {
  const { rows } = await printed(
    await clusterWithBids(),
    `${BIDS} CREATE TABLE people (who STRING PRIMARY KEY NOT ENFORCED, city STRING);
    SELECT 'session', lower(b.who), SECOND(SESSION_END(ts, ${TEN})), SUM(price) FROM bids b
    WHERE price IS DISTINCT FROM 0 GROUP BY lower(who), SESSION(b.ts, ${TEN});
    SELECT 'join', p.who, city, SUM(b.price) FROM bids b JOIN people p ON lower(b.who) = p.who
    GROUP BY SESSION(b.ts, ${TEN}), p.who, city HAVING COUNT(*) > 1;
    SELECT 'hop', SECOND(HOP_END(window_end, ${TEN}, INTERVAL '0:15' MINUTE TO SECOND)), SUM(n) FROM (
      SELECT TUMBLE_ROWTIME(ts, ${TEN}) AS window_end, COUNT(*) AS n FROM bids GROUP BY TUMBLE(ts, ${TEN})
    ) GROUP BY HOP(window_end, ${TEN}, INTERVAL '15' SECOND);
    SELECT 'watermark', SECOND(CURRENT_WATERMARK(ts)) FROM bids WHERE who = 'a'`,
  )
  expect(rows.map((row) => Object.values(row ?? {}).join(' ')).sort()).toEqual([
    ...['hop 15 2', 'hop 25 2', 'hop 35 1', 'join a Oslo 8'],
    ...['session a 11 5', 'session a 31 3', 'session b 22 9', 'watermark ', 'watermark 15'],
  ])
})

it('declares tables with LIKE, a hint and AS SELECT', async () => {
  const client = await clusterWithBids()
  await printed(
    client,
    `${BIDS} CREATE TABLE other (twice AS price * 3, place BIGINT METADATA FROM 'offset')
      LIKE bids (EXCLUDING ALL OVERWRITING GENERATED INCLUDING OPTIONS);
    CREATE TABLE dear (twice STRING, PRIMARY KEY (who) NOT ENFORCED) WITH ('key.format' = 'raw') AS
    SELECT other.who, twice, place + 1, [{'n': price}] AS nested
    FROM other /*+ OPTIONS('topic' = 'bids') */ WHERE price > 5`,
  )
  expect((await recordsIn(client, 'dear')).map(({ key, value }) => `${key} ${value}`)).toEqual([
    'b {"who":"b","twice":"27","EXPR$2":3,"nested":[{"n":9}]}',
  ])
})
