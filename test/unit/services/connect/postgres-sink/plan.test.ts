import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { plan } from '../../../../../src/services/connect/postgres/sink/plan.ts'
import { queryOf } from '../../../../../src/services/connect/postgres/sink/queries.ts'
import type { Column, Table } from '../../../../../src/services/connect/postgres/sink/table.ts'
import type { Change } from '../../../../../src/services/connect/postgres/sink/target.ts'
import { item } from '../../../../../src/services/connect/postgres/sink/values/literals.ts'

function tableOf(name: string, traits: Partial<Table> = {}): Table {
  const columns = ['id', 'a"b'].map(
    (column, index): Column => ({
      name: column,
      index,
      type: { name: 'text', sql: 'text', modifier: -1 },
      isArray: false,
      declared: 'text',
      isGenerated: false,
      isSetByServer: false,
      isAlwaysIdentity: false,
      hasCanonicalText: true,
    }),
  )
  return {
    oid: name,
    name: { table: name },
    sql: name,
    columns,
    byName: new Map(),
    primaryKey: columns.slice(0, 1),
    hasTriggers: false,
    hasForeignKeys: false,
    hasDependentRows: false,
    hasSequence: false,
    ...traits,
  }
}

/** Each is `ID=VALUE` for an upsert, or `ID` for a delete. */
function changesOf(table: Table, text: string): Change[] {
  return text.split(' ').map((each) => {
    const [id, value] = each.split('=')
    return { kind: value ? 'upsert' : 'delete', table, key: table.primaryKey, row: [id, value] }
  })
}

const planned = (changes: readonly Change[], maxRows = 100) =>
  plan(changes, maxRows).map(({ rows }) => {
    const [ids = [], values] = rows.arrays().map((array) => array.match(/\w+/g) ?? [])
    return ids.map((id, at) => (values ? `${id}=${values[at]}` : id)).join(' ')
  })

describe('the statements of the Postgres sink', () => {
  const MIXED = '1=a 2 3=a 1=b 4 2=c'

  it('gather the changes of independent rows, and keep the order of each key', () => {
    expect(planned(changesOf(tableOf('t'), MIXED))).toEqual(['1=b 3=a', '2 4', '2=c'])
  })

  it('keep all order where rows depend on each other', () => {
    const table = tableOf('t', { hasDependentRows: true })
    expect(planned(changesOf(table, MIXED))).toEqual(['1=a', '2', '3=a 1=b', '4', '2=c'])
  })

  it('show a trigger each change, and have no more rows than the limit', () => {
    const table = tableOf('t', { hasDependentRows: true, hasTriggers: true })
    expect(planned(changesOf(table, '1=a 1=b 2=a 3=a'), 2)).toEqual(['1=a', '1=b 2=a', '3=a'])
  })

  it('have the last value of each key, however many rows they have', async () => {
    const unit = fc.constantFrom(...'a,"\\\x7f\x80Ģ😀', 'NULL', 'x'.repeat(31))
    const row = fc.tuple(fc.nat(99).map(String), fc.option(fc.string({ unit, maxLength: 5 })))
    const table = tableOf('t')
    const check = (rows: [string, string | null][]) => {
      const changes = rows.map(
        (row): Change => ({ kind: 'upsert', table, key: table.primaryKey, row }),
      )
      const last = new Map(rows)
      const arrays = [last.keys(), last.values()].map((texts) => `{${[...texts].map(item)}}`)
      expect(plan(changes, 100).map((each) => queryOf(each).values)).toEqual([arrays])
    }
    await fc.assert(
      fc.property(fc.array(row, { minLength: 1, maxLength: 150, size: 'max' }), check),
    )
  })

  it('have values in parameters alone', () => {
    const [query] = plan(changesOf(tableOf('t'), `1=');--"\\ 2=NULL`), 100).map(queryOf)
    expect(query?.values).toEqual(['{"1","2"}', `{"');--\\"\\\\","NULL"}`])
    expect(query?.text).toContain('"a""b" = excluded."a""b"')
    expect(query?.text).not.toContain('--')
  })
})
