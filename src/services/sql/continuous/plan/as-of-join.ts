// Plans a join FOR SYSTEM_TIME AS OF an event time, as an ASOF join with the versions of the table.
import { foldName } from '../../engine/quoting.ts'
import { childOf, type SyntaxNode } from '../../engine/syntax-tree.ts'
import { allOf, overwrite, selectFrom, tableReference } from '../../engine/trees.ts'
import type { AsOf } from './dialect.ts'
import { equatesAll } from './joins.ts'
import { Reads } from './reads.ts'
import { columnIn, columnReference, conjunctsOf, RECORD, type Scope } from './relation.ts'
import type { TopicTable } from './topic-table.ts'

/** A view with all versions of a table, and the times from which and until which each is valid. */
export interface PlannedVersions {
  readonly name: string
  readonly table: TopicTable
  /** A query for the records that find no version, and are older than those that are kept. */
  readonly late: { readonly select: SyntaxNode; readonly reads: Reads } | undefined
}

/**
 * Changes `join` so that it reads the view `name`. Returns undefined, and changes nothing, if the
 * join needs only the latest rows. `finish` must be called when the rest of the join is planned.
 */
export function planAsOfJoin(
  join: SyntaxNode,
  asOf: AsOf,
  [left, leftReads]: readonly [Scope, Reads],
  tables: ReadonlyMap<string, TopicTable>,
  name: string,
) {
  const { sql, at, time } = asOf
  const table = versionedTable(join, asOf, left, tables)
  if (table === undefined) return undefined
  const alias = String(childOf(join, 'right')?.['alias'])
  const [from, until, since] = [`${name}_from`, `${name}_until`, `${name}_since`]
  const columns = table.columns.map(({ name }) => ({ name, role: undefined }))
  const scope: Scope = {
    kind: 'table',
    columns,
    items: [{ alias, columns, hidden: [from, until] }],
  }
  const conditions = conjunctsOf(childOf(join, 'condition'))
  if (
    !/^(INNER|LEFT)$/.test(String(join['join_type'])) ||
    !equatesAll(scope, table.primaryKey, conditions)
  ) {
    const key = table.primaryKey.join(', ')
    throw sql.errorAt(at, `FOR SYSTEM_TIME needs a JOIN or LEFT JOIN ON the primary key (${key})`)
  }
  const compare = (type: string, bound: string) => ({
    class: 'COMPARISON',
    type,
    left: columnReference(...time),
    right: columnReference(bound),
  })
  // ASOF takes one bare inequality.
  const wrapped = [...conditions, compare('COMPARE_LESSTHAN', until)].map((each) =>
    each['type'] === 'COMPARE_EQUAL'
      ? each
      : { class: 'OPERATOR', type: 'OPERATOR_COALESCE', children: [each, structuredClone(each)] },
  )
  join['condition'] = allOf([compare('COMPARE_GREATERTHANOREQUALTO', from), ...wrapped])
  join['ref_type'] = 'ASOF'
  join['right'] = { ...tableReference(name), alias }
  const reads = new Reads()
  for (const stream of leftReads.streams) reads.streams.add(stream)
  for (const operator of leftReads.operators) reads.operators.add(operator)
  const isMissing = {
    class: 'OPERATOR',
    type: 'OPERATOR_IS_NULL',
    children: [columnReference(from)],
  }
  const byLateness = (type: 'SEMI' | 'ANTI'): SyntaxNode => ({
    type: 'JOIN',
    join_type: type,
    ref_type: 'REGULAR',
    left: { ...join, join_type: 'LEFT' },
    right: tableReference(since),
    condition: allOf([isMissing, compare('COMPARE_LESSTHAN', since)]),
  })
  const finish = (): PlannedVersions => {
    if (left.kind !== 'rows') return { name, table, late: undefined }
    const select = selectFrom(structuredClone(byLateness('SEMI')), [columnReference(RECORD)])
    // A late record gets no row of NULLs, which would say that its key had no version.
    if (join['join_type'] === 'LEFT') overwrite(join, byLateness('ANTI'))
    return { name, table, late: { select, reads } }
  }
  return { table, scope, finish }
}

function versionedTable(
  join: SyntaxNode,
  { sql, at, time }: AsOf,
  left: Scope,
  tables: ReadonlyMap<string, TopicTable>,
): TopicTable | undefined {
  const query = childOf(childOf(childOf(join, 'right'), 'subquery'), 'node')
  const name = String(childOf(query, 'from_table')?.['table_name'])
  const table = tables.get(foldName(name))
  if (table === undefined || table.primaryKey.length === 0) {
    throw sql.errorAt(at, `FOR SYSTEM_TIME needs a table with a PRIMARY KEY, and ${name} has none`)
  }
  const column = columnIn(left, time)
  if (time.length > 0 && column === undefined) {
    throw sql.errorAt(at, `${time.join('.')} is not a column of the other side of the join`)
  }
  if (column === undefined || column.role?.kind === 'clock') return undefined
  if (table.watermark !== undefined) return table
  const advice = 'Declare one, or join FOR SYSTEM_TIME AS OF PROCTIME() for its latest rows'
  throw sql.errorAt(at, `${name} has no WATERMARK, so no row has a time to be joined at. ${advice}`)
}
