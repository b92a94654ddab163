import { expect, it } from 'vitest'
import {
  type Change,
  EventBatch,
  instantOf,
} from '../../../../../src/services/connect/postgres/source/events.ts'
import { settingsOf } from '../../../../../src/services/connect/postgres/source/settings.ts'
import { Table } from '../../../../../src/services/connect/postgres/source/table.ts'

const type = { name: 'text', isBuiltIn: true, kind: 'b', delimiter: ',' }
const column = { type, modifier: -1, isRequired: false, isGenerated: false }
const DESCRIPTION = {
  ...{ oid: 1, schema: 'public', name: 't', key: ['id'], isKeyTotal: true, ancestors: [] },
  columns: ['id', 'n'].map((name) => ({ name, ...column })),
}
const ALL = { 'skipped.operations': 'none' }
const transaction = { id: 1, time: instantOf(0), beginLsn: 1, commitLsn: 2, previousLsn: 0 }

/** An insert, an update that changes nothing, an update, a new key, a delete and a truncate. */
const CHANGES: readonly [Change['operation'], before?: string, after?: string][] = [
  ['c', '', '1x'],
  ['u', '1x', '1x'],
  ['u', '1x', '1y'],
  ['u', '1y', '2y'],
  ['d', '2y'],
  ['t'],
]

it.each([
  [{}, 'c1 u1 u1 d1 c2 d2 t'],
  [{ 'tombstones.on.delete': 'true' }, 'c1 u1 u1 d1 -1 c2 d2 -2 t'],
  [{ 'skip.messages.without.change': 'true' }, 'c1 u1 d1 c2 d2 t'],
  [{ 'skipped.operations': 'c' }, 'u1 u1 d1 d2 t'],
  [{ 'skipped.operations': 'u,t' }, 'c1 d1 c2 d2'],
  [{ 'skipped.operations': 'd', 'tombstones.on.delete': 'true' }, 'c1 u1 u1 c2 t'],
])('with %j, changes of the Postgres source become the records %s', (config, expected) => {
  const settings = { ...settingsOf({ ...ALL, ...config }), serverMoneyScale: 2 }
  const table = new Table(DESCRIPTION, { settings, warn: () => undefined })
  const batch = new EventBatch(settings, 0)
  for (const [operation, ...rows] of CHANGES) {
    const [before, after] = rows.map((row) => (row ? [...row] : undefined))
    batch.addChange({ operation, table, transaction, lsn: 1, before, after, identity: undefined })
  }
  const shown = batch.records.map(
    ({ key, value: { value } }) => `${Array.isArray(value) ? value[4] : '-'}${key.value ?? ''}`,
  )
  expect(shown.join(' ')).toBe(expected)
})

it.each([
  [
    ['small', 'int', 'big', 'text', 'day'],
    [-32_768, -(2 ** 31), -(2n ** 63n), '__ottla.truncate', 0],
  ],
  [[], undefined],
])(
  'a truncate offers compacted topics a key of %j that rows are unlikely to have',
  (key, value) => {
    const types = { small: 'int2', int: 'int4', big: 'int8', text: 'text', day: 'date' }
    const columns = Object.entries(types).map(([name, of]) => ({
      ...column,
      name,
      type: { ...type, name: of },
    }))
    const settings = { ...settingsOf(ALL), serverMoneyScale: 2 }
    const table = new Table({ ...DESCRIPTION, columns, key }, { settings, warn: () => undefined })
    const batch = new EventBatch(settings, 0)
    const rows = { before: undefined, after: undefined, identity: undefined }
    batch.addChange({ operation: 't', table, transaction, lsn: 1, ...rows })
    expect(batch.records.map((each) => [each.key.value, each.standInKey?.value])).toEqual([
      [null, value],
    ])
  },
)
