import { readFileSync } from 'node:fs'
import { beforeAll, expect, it } from 'vitest'
import { DISCARDED, runAdHoc } from '../../../../src/services/sql/adhoc/run-ad-hoc.ts'
import { checkScript } from '../../../../src/services/sql/continuous/runtime/check.ts'
import { FORMS } from '../../../../src/services/sql/engine/other-dialects.ts'
import { parseScript } from '../../../../src/services/sql/script/parse-script.ts'
import { Asking } from './adhoc/asking.ts'
import { printed } from './continuous/with-query.ts'

const sql = new Asking()
const guide = readFileSync(
  new URL('../../../../docs/guides/sql-dialects.md', import.meta.url),
  'utf8',
)
/** The statements of each example. The last is Ottla's. */
const examples = [...guide.matchAll(/```sql\n([^`]*)```/g)].map(([, block = '']) =>
  block
    .split(/^-- .*/m)
    .slice(1)
    .map((each) => each.trim()),
)

beforeAll(async () => {
  const payment = (ts: number) => JSON.stringify({ card: 'a', amount: ts, tags: ['x', 'y'], ts })
  await sql.broker.produce(
    'payments',
    [1, 200].map((ts) => ({ value: payment(ts) })),
  )
})

it.each(examples.flatMap((all) => all.slice(0, -1).map((foreign) => [foreign, all.at(-1) ?? ''])))(
  'shows the form of the guide for %j',
  async (foreign, form) => {
    const shown = form.replace(/^/gm, '  ')
    await expect(sql.ask(foreign)).rejects.toThrow(shown)
    await expect(checkScript(`${FORMS.stream} ${foreign}`)).rejects.toThrow(shown)
  },
)

it.each([
  ['CREATE STREAM s (n INT)', /CREATE STREAM is/],
  ["CREATE TABLE t (n INT PRIMARY KEY) WITH (KAFKA_TOPIC = 't')", /properties are/],
  ["SET 'auto.offset.reset' = 'earliest'", /scan.startup.mode/],
  ['SELECT * FROM payments EMIT CHANGES LIMIT 5', /EMIT is left out/],
  ['SELECT * INTO [my-output] FROM [my-input]', /INSERT INTO/],
  ['SHOW STREAMS', /SHOW TABLES, and/],
  ["PRINT 'payments' FROM BEGINNING", /PRINT is/],
  ['TERMINATE q', /ottla query delete/],
])('helps with %s, also from the network', async (foreign, advice) => {
  await expect(sql.ask(foreign)).rejects.toThrow(advice)
  await expect(runAdHoc(sql.client, foreign, { isSandboxed: true }, DISCARDED)).rejects.toThrow(
    advice,
  )
  expect(() => parseScript(foreign)).toThrow(advice)
})

it('names the place of the first clause, and helps with its whole statement', () => {
  const script = 'SELECT 1;\nSELECT n INTO o FROM i TIMESTAMP BY t GROUP BY TumblingWindow(hh, 1)'
  expect(() => parseScript(script)).toThrow(/^line 2, column 10.*INSERT.*WATERMARK.*TUMBLE/s)
})

it.each([
  "SELECT 'EMIT CHANGES;', 1 AS `TIMESTAMP BY` /* ; CREATE STREAM s */",
  'WITH emit AS (SELECT 1 AS emit) SELECT (SELECT emit final LIMIT 1) FROM emit changes',
  'INSERT INTO stream FROM (SELECT 1 AS timestamp) system SELECT system.timestamp',
  'WITH explode(n) AS (SELECT 1) SELECT SUM(n) OVER tumbling FROM explode WINDOW tumbling AS ()',
])('takes %s', async (valid) => {
  await expect(checkScript(valid)).resolves.toMatchObject({ reads: [] })
})

const WRITTEN = {
  stream: 2,
  table: 2,
  insert: 1,
  tumble: 1,
  hop: 5,
  session: 1,
  sliding: 2,
  lag: 2,
  join: 4,
  aggregates: 3,
  unnest: 4,
}

it.each(Object.entries(FORMS))('the form %s runs', async (name, form) => {
  const table = FORMS.stream.replace('WITH (', "$&'scan.bounded.mode' = 'latest-offset', ")
  const script = table + (form === FORMS.stream ? 'FROM payments' : form)
  const { status } = await printed(sql.client, script, { name })
  expect(WRITTEN).toHaveProperty(name, status.written)
})
