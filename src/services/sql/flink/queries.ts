import { SqlError } from '../engine/sql-error.ts'
import { tokensOf } from '../engine/tokens.ts'
import { parseQuery } from './parse-query.ts'
import { block, flinkName } from './printing.ts'
import type { Catalog, QueryContext } from './query-context.ts'
import { findByName, type Relation, type Scope } from './scope.ts'
import { SelectWriter } from './select.ts'
import type { Query, Select } from './tree.ts'

/** Writes the query that `catalog.sql` is. Throws `SqlError` for a name that does not exist. */
export function flinkQuery(catalog: Catalog): Relation {
  let query: Query
  try {
    query = parseQuery(catalog.sql)
  } catch (error) {
    if (!(error instanceof SqlError)) throw error
    return copied(catalog, error)
  }
  return writeQuery(query, catalog, undefined)
}

/** Copies a query with a warning, for syntax that only Flink or only DuckDB has. */
function copied(catalog: Catalog, { reason }: SqlError): Relation {
  const { sql } = catalog
  catalog.warn(0, `this query is copied as it is, and its expressions are not checked: ${reason}`)
  catalog.declareAll()
  const names = tokensOf(sql.text).filter(({ kind }) => kind === 'name')
  const edits = names.map(({ start, end, text }) => ({ start, end, text: flinkName(text) }))
  return { sql: sql.edited(edits).text, columns: undefined, isUpdating: false }
}

function writeQuery(query: Query, catalog: Catalog, outer: Scope | undefined): Relation {
  const views: (Relation & { readonly name: string })[] = []
  const context: QueryContext = {
    ...catalog,
    relation: (name) => findByName(views, name.name) ?? catalog.relation(name),
    keyOf: (name) => (findByName(views, name) ? undefined : catalog.keyOf(name)),
    subquery: (inner, scope) => writeQuery(inner, context, scope),
  }
  const definitions = query.with.map(({ name, query: inner }) => {
    const relation = context.subquery(inner, undefined)
    views.push({ ...relation, name, sql: flinkName(name) })
    return `${flinkName(name)} AS ${block([relation.sql])}`
  })
  const termOf = (term: Select | Query) => {
    if ('items' in term) return new SelectWriter(term, context, outer).write()
    const inner = context.subquery(term, outer)
    return { ...inner, sql: block([inner.sql]) }
  }
  const writer = 'items' in query.first ? new SelectWriter(query.first, context, outer) : undefined
  const first = writer?.write() ?? termOf(query.first)
  const lines = [...(definitions.length > 0 ? [`WITH ${definitions.join(', ')}`] : []), first.sql]
  let { isUpdating } = first
  for (const { operator, query: term } of query.others) {
    const other = termOf(term)
    lines.push(operator, other.sql)
    isUpdating ||= other.isUpdating || operator !== 'UNION ALL'
  }
  const [ordering] = query.order
  if (ordering !== undefined && query.limit !== undefined && writer !== undefined) {
    lines.push(writer.orderBy(query.order))
    isUpdating = true
  } else if (ordering !== undefined) {
    catalog.warn(ordering.by.at, 'Flink does not sort such a stream, so ORDER BY is left out')
  }
  if (query.limit !== undefined) lines.push(`LIMIT ${query.limit}`)
  return { sql: lines.join('\n'), columns: first.columns, isUpdating }
}
