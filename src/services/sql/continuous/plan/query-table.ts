import type { DuckDBType } from '@duckdb/node-api'
import { loadDuckDb } from '../../engine/duckdb.ts'
import { quoteName } from '../../engine/quoting.ts'
import { SqlError } from '../../engine/sql-error.ts'
import { childrenOf } from '../../engine/syntax-tree.ts'
import { type ColumnType, typeNamed } from '../../script/column-type.ts'
import { tableOfQuery } from '../../script/parse-table.ts'
import type { QueryTable, Table } from '../../script/script.ts'
import type { Binder } from './binder.ts'

/** Flink's names for types that DuckDB names differently. A SUM of integers is a HUGEINT. */
const NAMES: Readonly<Record<string, string>> = {
  BLOB: 'BYTES',
  HUGEINT: 'BIGINT',
  UBIGINT: 'BIGINT',
  UUID: 'STRING',
  'TIMESTAMP WITH TIME ZONE': 'TIMESTAMP_LTZ',
}

/** Finds the columns of CREATE TABLE … AS SELECT. Rejects with `SqlError`. */
export async function boundTable(binder: Binder, table: QueryTable): Promise<Table> {
  const { node, columns } = await binder.bind(table.query)
  let select = node
  while (select['type'] === 'SET_OPERATION_NODE') select = childrenOf(select, 'children')[0] ?? {}
  const items = childrenOf(select, 'select_list')
  const unnamed = items.filter(
    (item) => !item['alias'] && !/STAR|COLUMN_REF/.test(String(item['class'])),
  )
  if (unnamed.length > 0 && items.length !== columns.length) {
    throw binder.sql.errorAt(
      table.at,
      `beside a *, each column of ${table.name} needs a name; use AS`,
    )
  }
  const results = columns.map(({ name, type }, index) => ({
    name: unnamed.includes(items[index] ?? {}) ? `EXPR$${index}` : name,
    type: columnTypeOf(type, binder.isInUtc),
  }))
  return tableOfQuery(binder.sql, table, results)
}

function columnTypeOf(type: DuckDBType, isInUtc: boolean): ColumnType | undefined {
  try {
    return typeNamed(flinkTypeOf(type), isInUtc)
  } catch (error) {
    if (error instanceof SqlError) return undefined
    throw error
  }
}

function flinkTypeOf(type: DuckDBType): string {
  const { DuckDBTypeId: id } = loadDuckDb()
  switch (type.typeId) {
    case id.LIST:
    case id.ARRAY:
      return `ARRAY<${flinkTypeOf(type.valueType)}>`
    case id.MAP:
      return `MAP<${flinkTypeOf(type.keyType)}, ${flinkTypeOf(type.valueType)}>`
    case id.STRUCT: {
      const field = (name: string) => `${quoteName(name)} ${flinkTypeOf(type.typeForEntry(name))}`
      return `ROW<${type.entryNames.map(field).join(', ')}>`
    }
    default:
      return NAMES[String(type)] ?? String(type)
  }
}
