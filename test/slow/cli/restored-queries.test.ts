import { expect, it } from 'vitest'
import { OFTEN, Site, TIERED } from '../../unit/broker/backup/site.ts'
import { rowsIn, started } from '../../unit/services/sql/continuous/with-query.ts'

const SCRIPT = `
  CREATE TABLE events (n INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts);
  INSERT INTO sums SELECT SUM(n) AS total
  FROM TUMBLE(TABLE events, DESCRIPTOR(ts), INTERVAL '10' SECOND)
  GROUP BY window_start, window_end`

const event = (n: number, second: number) =>
  JSON.stringify({ n, ts: new Date(second * 1_000).toISOString() })

it('a query that had read further skips none of the records that get those offsets', async () => {
  const site = new Site()
  const old = await site.start()
  await old.ask(`topic create events ${TIERED}`)
  await old.write('events', event(1, 1), event(2, 2), event(4, 3))
  await old.tiered('events', 2)
  const first = started(old.client, SCRIPT)
  await first.until(({ read }) => read === 3)
  await first.stop()
  // The marker of the last commit may still be on its way.
  const stateOf = () => old.broker.context.replicas.partitions()
  const isStable = () => [...stateOf()].every((it) => it.lastStableOffset === it.log.logEndOffset)
  await expect.poll(isStable, OFTEN).toBe(true)
  await old.broker.stop('alone')

  const { node, outcome } = await site.restored()
  expect(outcome.movedQueries).toEqual(['test'])
  await node.write('events', event(8, 4), event(16, 5), event(32, 11))
  started(node.client, SCRIPT)
  await expect.poll(() => rowsIn(node.client, 'sums'), OFTEN).toEqual([{ total: 1 + 2 + 8 + 16 }])
})
