import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { checkScript } from '../../../../../src/services/sql/continuous/runtime/check.ts'
import { BOUNDED, clusterWith, printed, recordOf, recordsIn, send, store } from './with-query.ts'

const CSV = "'format' = 'csv', 'scan.bounded.mode' = 'latest-offset'"

it.each([
  "'csv.null-literal' = ''",
  String.raw`'csv.field-delimiter' = '\t', 'csv.quote-character' = '!', 'csv.escape-character' = '\',
    'csv.null-literal' = '\N', 'csv.allow-comments' = 'true'`,
])('any text comes back from csv with %s', async (options) => {
  const client = await clusterWith({ source: 1 })
  const text = fc.option(
    fc.string({ unit: fc.constantFrom(...'\\N,;"!#{ \t\r\n\0\x1e😀'), maxLength: 4 }),
  )
  const rows = await fc.sample(fc.record({ s: text, n: fc.option(fc.integer()), t: text }), {
    numRuns: 500,
  })
  await send(client, 'source', rows)
  const tables = `CREATE TABLE source (s STRING, n INT, t STRING) ${BOUNDED};
    CREATE TABLE lines (s STRING, n INT, t STRING) WITH (${CSV}, ${options});`
  await printed(client, `${tables} INSERT INTO lines SELECT * FROM source`)
  await expect.poll(() => recordsIn(client, 'lines')).toHaveLength(rows.length)
  expect((await printed(client, `${tables} SELECT * FROM lines`)).rows).toEqual(rows)
})

it('a line that cannot be read or written as it is meant is unreadable', async () => {
  const client = await clusterWith({ lines: 1 })
  const bad = Object.entries({
    '1;;': /3 fields, and the line 1/,
    '1,,\n2,,': /more than one line/,
    '1,,"a': /no end/,
    '1,,"a"b': /closing quote/,
    '1.000,,': /n is not of the type INT/,
    '1,01/02/24,': /born is not/,
    '1,,a': /r is not/,
    '1,,"a,b;1"': /quotes are disabled/,
    '1,,a|b;1': /delimiter of its items/,
  })
  await send(client, 'lines', [...bad.map(([line]) => line), '\ufeff 1 ,2026-01-02,"a;" \r\n'])
  const columns = '(n INT, born DATE, r ROW<s STRING, n INT>)'
  await printed(
    client,
    `SET 'ottla.unreadable.topic' = 'bad'; CREATE TABLE lines ${columns} WITH (${CSV});
    CREATE TABLE out ${columns} WITH (${CSV}, 'csv.disable-quote-character' = 'true', 'csv.array-element-delimiter' = '|');
    INSERT INTO out SELECT * FROM lines`,
  )
  await expect
    .poll(() => recordsIn(client, 'out'))
    .toMatchObject([{ value: Buffer.from('1,2026-01-02,a|') }])
  const reasons = async () =>
    (await recordsIn(client, 'bad')).map(({ headers }) => String(headers.at(-1)?.value))
  await expect.poll(reasons).toEqual(bad.map(([, reason]) => expect.stringMatching(reason)))
})

it('reads keys, and skips comments', async () => {
  const client = await clusterWith({ lines: 1 })
  await store(client, [recordOf('lines', '# title'), recordOf('lines', 'v', 0, '1,"k"')])
  const { rows } = await printed(
    client,
    `CREATE TABLE lines (n INT, k STRING, v STRING) WITH (${CSV}, 'csv.allow-comments' = 'true',
      'key.format' = 'csv', 'key.fields' = 'n;k', 'value.fields-include' = 'EXCEPT_KEY'); FROM lines`,
  )
  expect(rows).toEqual([{ n: 1, k: 'k', v: 'v' }])
})

it.each([
  ['MAP<STRING, INT>', ',', /cannot hold x/],
  ['INT', '||', /one character/],
  ['INT', '"', /contradict/],
])('refuses %s with the delimiter %s', async (type, delimiter, message) => {
  const table = `CREATE TABLE t (x ${type}) WITH (${CSV}, 'csv.field-delimiter' = '${delimiter}')`
  await expect(checkScript(`${table}; FROM t`)).rejects.toThrow(message)
})
