import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { NodeClock } from '../../../../../src/env/node/clock.ts'
import { openObjectStore } from '../../../../../src/env/node/stores/open-store.ts'
import { unscaledOf } from '../../../../../src/services/connect/data/decimals.ts'
import { connect } from '../../../../../src/services/connect/postgres/connection.ts'
import { storedOffsetOf } from '../../../../../src/services/connect/postgres/source/offset.ts'
import {
  keyColumnsOf,
  keyRulesOf,
  NameFilter,
} from '../../../../../src/services/connect/postgres/source/patterns.ts'
import { settingsOf } from '../../../../../src/services/connect/postgres/source/settings.ts'
import { arrayOf } from '../../../../../src/services/connect/postgres/source/types/collections.ts'
import { textual } from '../../../../../src/services/connect/postgres/source/types/column-type.ts'
import { columnTypeOf } from '../../../../../src/services/connect/postgres/source/types/table.ts'
import { validate } from '../../../../../src/services/connect/validation/validate.ts'

const CONFIG = {
  name: 'shop',
  'connector.class': 'PostgresConnector',
  'topic.prefix': 'shop',
  'database.hostname': '127.0.0.1',
  'database.user': 'shop',
  'database.dbname': 'shop',
}

function settingsWith(changes: Record<string, string> = {}) {
  return settingsOf(validate({ ...CONFIG, ...changes }).settings?.connector.config ?? {})
}

function readerOf(name: string, modifier = -1, changes = {}, serverMoneyScale = 2) {
  const type = { name, isBuiltIn: true, kind: 'b', delimiter: ',' }
  return columnTypeOf(type, modifier, { ...settingsWith(changes), serverMoneyScale })!.read
}

const numericOf = (precision: number, scale: number) =>
  readerOf('numeric', ((precision << 16) | (scale & 0x7ff)) + 4)

describe('the config of the Postgres source', () => {
  it.each([
    ['database.hostname', '/var/run/postgresql'],
    ['database.hostname', 'a,b:99999'],
    ['database.user', 'shop\0options\0-c role=admin'],
    ['database.sslrootcert', 'root.crt'],
    ['database.sslrootcert', '/without/sslmode.crt'],
    ['slot.name', 'a" PHYSICAL'],
    ['publication.name', "a', binary 'true"],
    ['topic.prefix', 'my shop'],
    ['table.include.list', 'public.a)|(b'],
    ['message.key.columns', 'public.orders'],
    ['unavailable.value.placeholder', 'hex:xyz'],
    ['plugin.name', 'test_decoding'],
    ['topic.prefix', ''],
    ['table.whitelist', '('],
    ['column.mask.with.some.chars', 'public.a.b'],
    ['column.mask.hash.MD2.with.salt.x', 'public.a.b'],
    ['replica.identity.autoset.values', 'public.a:FULL; drop table a'],
    ['snapshot.select.statement.overrides', 'public.a'],
    ['signal.enabled.channels', 'source,kafka'],
  ])('refuses %s=%j', (key, value) => {
    expect(validate({ ...CONFIG, [key]: value }).problems.map((each) => each.key)).toEqual([key])
  })

  it.each([
    ['::1', { host: '::1', port: 5432, otherHosts: [] }],
    ['[::1]:1, b', { host: '::1', port: 1, otherHosts: [{ host: 'b', port: 5432 }] }],
  ])('reads the hosts %s', (hosts, server) => {
    expect(settingsWith({ 'database.hostname': hosts }).server).toMatchObject(server)
  })

  it('accepts the keys that tutorials carry over from other databases', () => {
    const { problems } = validate({
      ...CONFIG,
      'tasks.max': '1',
      'database.server.id': '184054',
      'database.server.name': 'dbserver1',
      'database.include.list': 'shop',
      'schema.history.internal': 'io.debezium.storage.file.history.FileSchemaHistory',
      'schema.history.internal.kafka.topic': 'schema-changes',
    })
    expect(problems).toEqual([])
  })

  it('reads the older names of keys and modes, unless the present ones are set', () => {
    const older = {
      'database.server.name': 'old',
      'heartbeat.topics.prefix': 'beats',
      'table.whitelist': 'public.a',
      'column.blacklist': 'public.a.b',
      'plugin.name': 'wal2json',
      'snapshot.mode': 'exported',
    }
    const { heartbeatTopic, snapshotMode, tables, columns } = settingsWith({
      ...older,
      'topic.prefix': '',
    })
    expect([heartbeatTopic, snapshotMode]).toEqual(['beats.old', 'initial'])
    expect(['public.a', 'public.b'].map((name) => tables.has(name))).toEqual([true, false])
    expect(columns.has('public.a.b')).toBe(false)
    expect(settingsWith(older).prefix).toBe('shop')
  })

  it('refuses an include list together with an exclude list', () => {
    const { problems } = validate({
      ...CONFIG,
      'table.include.list': 'a',
      'table.exclude.list': 'b',
    })
    expect(problems.map(({ key }) => key)).toEqual(['table.exclude.list'])
  })

  it('matches whole names in any case, with the patterns of Java', () => {
    const filter = new NameFilter(String.raw`public.a, p\.b{1,2} ,\Qx.y+\E,(?i)q\.(?!no).*`, '')
    const names = ['PUBLIC.A', 'public.ab', 'p.bb', 'p.bbb', 'x.y+', 'x.yy', 'q.yes', 'q.not']
    expect(names.filter((name) => filter.has(name))).toEqual(['PUBLIC.A', 'p.bb', 'x.y+', 'q.yes'])
  })

  it('matches a pattern that would backtrack for ever', () => {
    const filter = new NameFilter(String.raw`public\.(a+)+b`, '')
    const name = `PUBLIC.${'a'.repeat(60)}`
    expect([filter.has(name), filter.has(`${name}b`)]).toEqual([false, true])
  })

  it('takes the columns of a key in the order of its rule', () => {
    const [rule] = keyRulesOf('(.*).orders: region, id.*')
    const names = ['id', 'total', 'id2', 'Region']
    expect(keyColumnsOf(rule!, 'public.orders', names)).toEqual(['Region', 'id', 'id2'])
    expect(keyColumnsOf(rule!, 'public.items', names)).toEqual([])
  })

  it('dials no address that is refused', async () => {
    const context = {
      name: 'shop',
      clock: new NodeClock(),
      signal: AbortSignal.abort(),
      refuseAddress: (_: string, address: string) => `is ${address}, which is not allowed`,
      openStore: openObjectStore,
    }
    await expect(connect(context, settingsWith().server)).rejects.toMatchObject({
      name: 'ConnectError',
      message: 'database.hostname: 127.0.0.1 is 127.0.0.1, which is not allowed',
    })
  })
})

describe('the offset of the Postgres source', () => {
  const stored = (offset: object) => () =>
    storedOffsetOf('shop', JSON.parse(JSON.stringify([{ partition: { server: 'shop' }, offset }])))

  it('may be a position alone', () => {
    expect(stored({ lsn: 5 })()).toEqual({ lsn: 5 })
  })

  it('is refused if a later release has stored it', () => {
    expect(stored({ version: 2, lsn: 5 })).toThrow(/later release/)
  })

  it.each([
    {},
    { lsn: '0/5' },
    { lsn: 5, lsn_proc: 5, txId: 7 },
    { lsn: 5, snapshot: { rows: 0, tables: ['1; drop table t'] } },
  ])('is refused if it is %j', (offset) => {
    expect(stored(offset)).toThrow(/reset its offsets/)
  })
})

describe('the values of the Postgres source', () => {
  it('has every digit of a numeric', async () => {
    const read = numericOf(60, 3)
    const sizes = fc.integer({ min: 1, max: 150 }).map((bits) => 2n ** BigInt(bits))
    const integers = sizes.chain((size) => fc.bigInt({ min: -size, max: size }))
    await fc.assert(
      fc.property(integers, (unscaled) => {
        const digits = `${unscaled < 0n ? -unscaled : unscaled}`.padStart(4, '0')
        const text = `${unscaled < 0n ? '-' : ''}${digits.slice(0, -3)}.${digits.slice(-3)}`
        expect(unscaledOf(read(text) as Buffer)).toBe(unscaled)
      }),
    )
  })

  it('has a numeric with a negative scale', () => {
    expect(['-1200', '0'].map((text) => unscaledOf(numericOf(5, -2)(text) as Buffer))).toEqual([
      -12n,
      0n,
    ])
  })

  it.each([
    ['-$1,234.50', 2, '-1234.50'],
    ['($0.05)', 2, '-0.05'],
    ['1.234,50 €', 2, '1234.50'],
    ['￥1,234', 0, '1234'],
  ])('reads the money %s', (text, scale, expected) => {
    expect(readerOf('money', -1, { 'decimal.handling.mode': 'string' }, scale)(text)).toBe(expected)
  })

  it('has every entry of an hstore, and every item of an array', async () => {
    const text = fc.string({ unit: fc.constantFrom(...'a"\\, =>{}', 'NULL') })
    const orNull = fc.option(text)
    const quoted = (each: string | null) => (each === null ? 'NULL' : JSON.stringify(each))
    const readHstore = readerOf('hstore')
    const readArray = arrayOf(textual(), true, ',').read
    await fc.assert(
      fc.property(fc.dictionary(text, orNull), fc.array(orNull), (map, items) => {
        const entries = Object.entries(map).map((entry) => entry.map(quoted).join('=>'))
        expect(JSON.parse(`${readHstore(entries.join(', '))}`)).toEqual(map)
        expect(readArray(`{${items.map(quoted)}}`)).toEqual(items)
      }),
    )
  })

  it.each([
    ['vector', '[1,-2.5]', [1, -2.5]],
    [
      'sparsevec',
      '{1:2,30:-0.5}/40',
      [
        40,
        [
          [1, 2],
          [30, -0.5],
        ],
      ],
    ],
  ])('reads a %s', (type, text, expected) => {
    expect(readerOf(type)(text)).toEqual(expected)
  })

  it('has every microsecond of a timestamp', async () => {
    const read = readerOf('timestamp')
    const years = fc.integer({ min: -62_135_596_800_000, max: 253_402_300_799_000 })
    await fc.assert(
      fc.property(years, fc.nat(999), (ms, us) => {
        const iso = `${new Date(ms).toISOString().slice(0, -1)}${`${us}`.padStart(3, '0')}`
        const text = iso
          .replace('T', ' ')
          .replace(/(\.\d*?)0*$/, '$1')
          .replace(/\.$/, '')
        expect(`${read(text)}`).toBe(`${BigInt(ms) * 1000n + BigInt(us)}`)
      }),
    )
  })

  it('has every microsecond of an interval', () => {
    expect(readerOf('interval')('PT1.001S')).toBe(1_001_000n)
    expect(readerOf('interval')('P1000YT-0.000001S')).toBe(31_557_599_999_999_999n)
  })

  it('does not wrap a time that is beyond 64 bits', () => {
    expect(() => readerOf('timestamp')('294276-12-31 23:59:59')).toThrow(/beyond 64 bits/)
  })
})
