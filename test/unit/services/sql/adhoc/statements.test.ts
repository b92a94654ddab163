import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { Reader } from '../../../../../src/client/reader.ts'
import { TransactionalProducer } from '../../../../../src/client/transactional-producer.ts'
import { Asking } from './asking.ts'

const folder = mkdtempSync(join(tmpdir(), 'ottla-statements-'))
afterAll(() => rmSync(folder, { recursive: true }))

const ORDERS = [
  { city: 'Oslo', amount: 1 },
  { city: 'Rome', amount: 2 },
  { city: 'Oslo', amount: 4 },
].map((value) => ({ value }))

describe('on this machine', () => {
  const sql = new Asking()
  const NAMES = ['shop.v1-orders', 'a.json', '2024', 'order', 'Twin', 'twin']
  beforeAll(async () => {
    await sql.broker.produce('orders', ORDERS)
    for (const name of NAMES) await sql.broker.produce(name, [{ value: { name } }])
  })

  it.each([
    ['with orders as (from orders where amount > 1) select sum(amount) from ORDERS', [[6]]],
    ['select (select max(amount) from orders), count(*) from orders a, orders b', [[4, 9]]],
    ['select o.to_json().amount from orders o where offset = 1', [[2]]],
    ['select #2 from orders order by offset desc limit 1 offset 1', [[2]]],
    ['pivot (select city, amount from orders) on city using sum(amount)', [[5, 2]]],
    [`select column_type from (describe orders) where column_name = 'city'`, [['VARCHAR']]],
    [`select max from (summarize orders) where column_name = 'amount'`, [['4']]],
    [`select sum(amount) from query_table('orders')`, [[7]]],
    [
      'from shop.v1-orders s join `2024` on true, "a.json" select s.name, "2024".name',
      [[NAMES[0], '2024']],
    ],
    ['select name from order union all select name from a.json', [['order'], ['a.json']]],
    ['select a.name, b.name from Twin a, twin b', [['Twin', 'twin']]],
    [`select extract(year from orders) from (select date '2020-01-01' as orders)`, [[2020]]],
    [
      'from (values (1, 2024), (-1, 3-1)) v(a, b) join o: orders on a::int-1 = o.offset select b',
      [[2024]],
    ],
    ['select partition, max(offset) over (partition by partition) from orders limit 1', [[0, 2]]],
    ['select count(*) from (order join orders on true)', [[3]]],
    ['select\u00a01 -- ; “\n;;', [[1]]],
  ])('%s', async (statement, rows) => {
    expect(await sql.rows(statement)).toEqual(rows)
  })

  it('says that decimals are divided as a DOUBLE, and how to be exact', {
    tags: 'system',
  }, async () => {
    const from =
      'FROM (SELECT (range / 100)::DECIMAL(4, 2) AS x, 2 AS y, range AS n FROM range(2001))'
    for (const [written, cents] of [
      ['x / y', '(n + 1) // 2'],
      ['avg(x)', 'n'],
    ]) {
      const { notices } = await sql.ask(`SELECT round(${written}, 2) ${from} GROUP BY n, x, y`)
      const [, exact] = /; (.*) is exact$/.exec(notices.join()) ?? []
      const wrong = `SELECT n ${from} GROUP BY n, x, y HAVING round(${exact}, 2) * 100 <> ${cents}`
      expect(await sql.ask(wrong)).toMatchObject({ rows: [], notices: [] })
    }
    expect((await sql.ask('SELECT avg(amount / 2.0) FROM orders')).notices).toEqual([])
  })

  it('looks for decimals without harm to a transaction', async () => {
    const query = 'SELECT amount + 1 AS more, abs(more) / 2 FROM orders'
    expect((await sql.ask(`BEGIN; ${query}`)).rows).toHaveLength(3)
    await sql.ask('COMMIT')
  })

  it('describes a topic', async () => {
    const columns = (await sql.rows('describe shop.v1-orders')).map(([name]) => name)
    expect(columns).toEqual(['name', 'key', 'partition', 'offset', 'timestamp', 'headers'])
  })

  it('a table keeps its rows, and a view sees all that comes', { tags: 'system' }, async () => {
    await sql.broker.produce('live', ['{"n":1}', '{"n":2}'])
    await sql.ask(
      'create table kept as from live where offset > 0; create view seen as select n from live',
    )
    await sql.broker.produce('live', ['{"n":0.5}'])
    const sums =
      'select (select sum(n) from kept), (select sum(n) from seen), n from live where offset = 0'
    expect(await sql.rows(sums)).toEqual([[2, 3.5, 1]])
    expect(await sql.rows('select sum(n) from seen')).toEqual([[3.5]])
    expect((await sql.rows('show tables')).flat()).toEqual(
      [...NAMES, 'orders', 'live', 'kept', 'seen'].sort(),
    )
  })

  it('writes and reads files', async () => {
    const file = join(folder, 'orders.csv')
    await sql.ask(`copy (select city, amount from orders) to '${file}'`)
    expect(await sql.rows(`select count(*) from '${file}' join orders using (city)`)).toEqual([[5]])
  })

  it('goes on after a transaction that has failed', async () => {
    await expect(sql.ask('begin; select city::int from orders')).rejects.toThrow(
      'Could not convert',
    )
    expect(await sql.rows('rollback; select count(*) from orders')).toEqual([[3]])
  })

  it('sees no record that comes while it reads, in any of its topics', {
    tags: 'system',
  }, async () => {
    const produce = async () => {
      for (const topic of ['first', 'second']) await sql.broker.produce(topic, ['{}'])
    }
    await produce()
    const { next } = Reader.prototype
    const reads = vi.spyOn(Reader.prototype, 'next')
    onTestFinished(() => reads.mockRestore())
    reads.mockImplementationOnce(async function (this: Reader, ...parameters) {
      await produce()
      return next.apply(this, parameters)
    })
    expect(await sql.rows('select count(*) from first, second')).toEqual([[1]])
    expect(await sql.rows('select count(*) from first, second')).toEqual([[4]])
  })

  it('leaves out aborted records, and ends before an open transaction', async () => {
    await sql.broker.createTopics(['paid'])
    const producer = new TransactionalProducer(sql.client, {
      transactionalId: 'p',
      transactionTimeoutMs: 60_000,
    })
    await producer.init()
    for (const end of ['abort', 'commit', 'abort', undefined] as const) {
      await producer.begin()
      const value = Buffer.from(JSON.stringify({ end }))
      await (await producer.send({ topic: 'paid', partition: 0, key: null, value })).delivery
      if (end !== undefined) await producer[end]()
    }
    expect(await sql.rows('select "end" from paid')).toEqual([['commit']])
  })

  it.each([
    [
      `select '😀', offset,\r\n  'ä' || nope from shop.v1-orders`,
      'line 2, column 10: Referenced column "nope"',
    ],
    [
      `select 1;\nselect '😀' from shop.v1-orders where offset = = 1`,
      'line 2, column 47: syntax error',
    ],
    [
      'select * from ordrs',
      'line 1, column 15: there is no topic or table ordrs; did you mean orders?',
    ],
    ['from no-such', 'line 1, column 6: there is no topic or table no-such'],
    ['from TWIN', 'TWIN may be the topic Twin or twin'],
    ['delete from orders', 'column 13: orders is a topic'],
    ['from orders where city = ‘Oslo’', 'column 26: ‘ is a typographic quote'],
    [`install x from '${folder}'`, 'loads no extensions'],
    ['set global autoinstall_known_extensions = true', 'loads no extensions'],
  ])('refuses %s', async (statement, message) => {
    await expect(sql.ask(statement)).rejects.toThrow(message)
  })

  it('ends a statement that would run for hours', async () => {
    const stop = new AbortController()
    const asked = sql.ask('select sum(hash(range)) from range(1000000000000)', stop.signal)
    setImmediate(() => stop.abort(new Error('enough')))
    await expect(asked).rejects.toThrow('enough')
    expect(await sql.rows('select 1')).toEqual([[1]])
  })
})

describe('from the network', () => {
  const mayRead = (topic: string) => !['secret', '_schemas'].includes(topic)
  const sql = new Asking({ isSandboxed: true, mayRead, memoryBytes: 32e6 })
  beforeAll(async () => {
    for (const topic of ['orders', 'secret']) await sql.broker.produce(topic, ORDERS)
    await sql.broker.produce('typed', [{ value: 1 }], { valueSchema: { schema: '"int"' } })
  })

  it('sees only what its user may read', async () => {
    expect(await sql.rows('show tables')).toEqual([['orders'], ['typed']])
    for (const name of ['secret', 'SECRET', `'secret'`, 'secrets', `histogram(secret, amount)`]) {
      await expect(sql.ask(`from ${name}`)).rejects.toThrow(/no topic or table \w+; SHOW TABLES/)
    }
    expect((await sql.ask('from typed')).notices.join()).toContain(
      '_schemas, which may not be read',
    )
  })

  it('touches no file, not even in its own folder', async () => {
    const own = String(await sql.rows(`select current_setting('temp_directory')`))
    expect(existsSync(own)).toBe(true)
    for (const statement of [
      `copy orders to '${own}/a.csv'`,
      `explain analyze copy orders to '${own}/a.csv'`,
      `with c as (copy orders to '${own}/a.csv') select 1`,
      `from "READ_TEXT"('${own}/*')`,
      `from query('from glob(''${own}/*'')')`,
      `from '${folder}/orders.csv'`,
      `from '${own}/../${basename(folder)}/orders.csv'`,
      `set memory_limit = '1TB'`,
    ]) {
      await expect(sql.ask(statement), statement).rejects.toThrow(
        /sent to a server|disabled by configuration/,
      )
    }
    expect(existsSync(join(own, 'a.csv'))).toBe(false)
  })

  it('has a limit on memory', async () => {
    const asked = sql.ask('select len(list(range)) from range(100000000)')
    await expect(asked).rejects.toThrow('needs more memory than it may have')
  })
})
