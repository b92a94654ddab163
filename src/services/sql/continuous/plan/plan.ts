import type { Finding } from '../../../notices/notice.ts'
import type { Database } from '../../engine/database.ts'
import { foldName, quoteName } from '../../engine/quoting.ts'
import type { SqlText } from '../../engine/sql-text.ts'
import { nodesIn, printQuery, type SyntaxNode } from '../../engine/syntax-tree.ts'
import type { Script, Statement } from '../../script/script.ts'
import type { Workspace } from '../workspace.ts'
import type { PlannedVersions } from './as-of-join.ts'
import { Binder, type BindOptions } from './binder.ts'
import { changelogSql, planUpserts, replacedNodes } from './changelog.ts'
import { clockWarningOf } from './clock-filter.ts'
import { declareTable, type Source } from './declare-table.ts'
import { digestOf } from './digest.ts'
import { refuseEndlessWaits } from './fed-topics.ts'
import { ofScript } from './findings.ts'
import { CREATE_MACROS } from './flink-functions.ts'
import { Options } from './options.ts'
import { type Catalog, type NamedQuery, QueryPlanner } from './query-planner.ts'
import { boundTable } from './query-table.ts'
import { followsWatermark, type PlannedOperator, type PlannedWindow, Reads } from './reads.ts'
import { isBound, RECORD, type Relation } from './relation.ts'
import { checkLimit } from './row-numbers.ts'
import { type Settings, settingsOf } from './settings.ts'
import { type Sink, sinkOf } from './sink.ts'
import { hasOneKey, limitTimeToLive, mayForget } from './time-to-live.ts'
import { setTimeZone } from './time-zone.ts'
import { OWN_PREFIX, refuseReservedName, type TopicTable, topicTable } from './topic-table.ts'

export interface Plan {
  readonly sql: SqlText
  readonly settings: Settings
  /** The declared tables that a statement reads. */
  readonly sources: ReadonlyMap<TopicTable, Source>
  readonly statements: readonly StatementPlan[]
  /** An operator forgets a key that has had no row for this long. With 0 it never does. */
  readonly stateTtlMs: number
  /** Says which statement can give a wrong result, or is not subject to the time to live. */
  readonly warning: string | undefined
  /** Whether the script divides decimals, so that `PlanOptions.dividesAsDouble` changes its plan. */
  readonly hasQuotients: boolean
  /** All warnings about the script, also of results that may not be what their author expects. */
  readonly findings: readonly Finding[]
}

export interface PlanOptions extends BindOptions {
  /**
   * An exact plan takes back exactly the rows that it has given. It keeps volatile values, and
   * limits the time to live. The other plan fits the state of a query that began in format 8. The
   * two plans are the same if the other has no `warning` and no time to live.
   */
  readonly isExact: boolean
}

export interface StatementPlan {
  /** `constant` runs once, `rows` for each batch of records, and `windows` follows watermarks. */
  readonly kind: 'constant' | 'rows' | 'windows'
  /** The index at which the statement begins in the script's text. */
  readonly at: number
  /** The query for DuckDB. It has the columns of the sink, and maybe more after them. */
  readonly query: string
  /** The planned tree of the query. */
  readonly node: SyntaxNode
  readonly sink: Sink
  /** What `query` itself reads. */
  readonly reads: Reads
  /** The operators, each after those that it reads. */
  readonly operators: readonly PlannedOperator[]
  /** All streams that the statement reads, also through windows and operators. */
  readonly streams: ReadonlySet<TopicTable>
  readonly windows: readonly WindowPlan[]
  readonly versions: readonly PlannedVersions[]
  /** The folded names of the columns that the statement may use, or undefined for all. */
  readonly usedColumns: ReadonlySet<string> | undefined
  /** Whether the statement's result takes rows back. */
  readonly changes: boolean
  /** Whether a row may be taken back with other volatile values than it was given with. */
  readonly isVolatile: boolean
  /** The warning of a condition on the clock that rows of a changing result outlast. */
  readonly clockWarning: string | undefined
  readonly digest: string
}

/** What all attempts to plan one statement share. */
interface StatementContext {
  readonly binder: Binder
  readonly catalog: Catalog
  /** The prefix of the names of the statement's tables and views in DuckDB. */
  readonly prefix: string
  readonly statement: Statement
  readonly digest: string
  /** Collects the tables that the script reads. */
  readonly used: Set<TopicTable>
}

export interface WindowPlan extends PlannedWindow {
  readonly inputSql: string
}

/** Lists DuckDB's aggregate functions, and the macros that call one. */
const AGGREGATES = String.raw`
  WITH functions AS MATERIALIZED (
    SELECT function_name AS name, function_type AS type, macro_definition AS body
    FROM duckdb_functions())
  SELECT name FROM functions WHERE type = 'aggregate' OR body NOT LIKE '%SELECT%' AND list_has_any(
    regexp_extract_all(body, '(\w+)"?\(', 1),
    (SELECT list(name) || ['weighted_avg', 'geomean'] FROM functions WHERE type = 'aggregate'))`

const RESET = 'Reset the query to get exact results for the records that the topics still have'
const IN_DOUBLES = `this query began in a release that divided decimals as DOUBLE, and goes on so, which can be a cent off. ${RESET}`

let aggregates: ReadonlySet<string> | undefined

/** Plans a script, and creates its tables in `workspace`. Rejects with `SqlError`. */
export async function planScript(
  workspace: Workspace,
  script: Script,
  planOptions: PlanOptions,
): Promise<Plan> {
  const { isExact } = planOptions
  const { sql } = script
  const settings = settingsOf(script)
  const tables = script.tables.map((table) => topicTable(sql, table, settings))
  if (script.statements.length === 0) {
    throw sql.errorAt(sql.text.trimEnd().length, 'the script has no INSERT and no SELECT')
  }
  for (const declared of [...tables, ...derivedOf(script)]) refuseReservedName(sql, declared)
  await workspace.run(CREATE_MACROS)
  await setTimeZone(workspace, script)
  aggregates ??= new Set((await workspace.database.rows(AGGREGATES)).map(([name]) => String(name)))
  const binder = new Binder(workspace, script, planOptions)
  const { sources, catalog } = await declareAll(binder, script, settings, tables, aggregates)
  const statements: StatementPlan[] = []
  const used = new Set<TopicTable>()
  for (const [index, statement] of script.statements.entries()) {
    const prefix = `${OWN_PREFIX}_query_${index}`
    const context = {
      binder,
      catalog,
      prefix,
      statement,
      digest: digestOf(script, statement),
      used,
    }
    let planned = await planStatement(context, false)
    if (isExact && planned.isVolatile) planned = await planStatement(context, true)
    if (isExact) limitTimeToLive(planned.operators, planned.sink)
    statements.push(planned)
  }
  const circular = [...used].find(({ topic }) =>
    [settings.lateTopic, settings.unreadableTopic].includes(topic),
  )
  if (circular !== undefined) {
    throw sql.errorAt(
      circular.at,
      `${circular.topic} gets late or unreadable records, so it cannot be read`,
    )
  }
  refuseEndlessWaits(sql, statements)
  const hasOperators = statements.some(({ operators }) => operators.length > 0)
  const options = new Options(sql, hasOperators ? script.settings : [])
  const stateTtlMs = options.duration('table.exec.state.ttl') ?? 0
  const warnings = statements.flatMap((statement) => {
    const reason = warningOf(statement, stateTtlMs > 0, isExact)
    return reason === undefined ? [] : sql.errorAt(statement.at, reason).message
  })
  return {
    stateTtlMs,
    warning: warnings[0],
    hasQuotients: binder.firstQuotient !== undefined,
    findings: findingsOf(binder, statements, warnings),
    sql,
    settings,
    statements,
    sources: new Map([...sources].filter(([table]) => used.has(table))),
  }
}

function derivedOf({ views, queryTables }: Script) {
  return [...views, ...queryTables].sort((left, right) => left.at - right.at)
}

/** Creates the tables and views of a script in DuckDB. `tables` are those that it declares. */
async function declareAll(
  binder: Binder,
  script: Script,
  settings: Settings,
  tables: TopicTable[],
  aggregates: ReadonlySet<string>,
) {
  const sources = new Map<TopicTable, Source>()
  for (const table of tables) {
    sources.set(table, await declareTable(binder, table, `${OWN_PREFIX}_${sources.size}`))
  }
  const views = new Map<string, NamedQuery>()
  for (const { name, columns: names, query } of derivedOf(script)) {
    const created = script.queryTables.find((each) => each.query === query)
    if (created !== undefined) {
      const table = topicTable(script.sql, await boundTable(binder, created), settings)
      tables.push(table)
      sources.set(table, await declareTable(binder, table, `${OWN_PREFIX}_${sources.size}`))
      continue
    }
    const { node, written, sql: text } = await binder.bind(query)
    binder.types.defineView(name, written)
    const columns = names.map((column) => column.name)
    const list = columns.length > 0 ? `(${columns.map(quoteName).join(', ')})` : ''
    await binder.explained(text, () =>
      binder.workspace.run(`CREATE VIEW ${quoteName(name)}${list} AS ${text.text}`),
    )
    views.set(foldName(name), { node, sql: text, columns, visible: new Map() })
  }
  const changelogs = new Map<TopicTable, TopicTable>()
  for (const [table, source] of [...sources].filter(([each]) => each.primaryKey.length > 0)) {
    const copy = { ...table }
    changelogs.set(table, copy)
    sources.set(copy, {
      ...source,
      table: copy,
      isRemembered: true,
      name: `${source.name}_changelog`,
    })
  }
  const catalog: Catalog = {
    tables: new Map(tables.map((table) => [foldName(table.name), table])),
    views,
    dialect: binder.dialect,
    aggregates,
    changelogs,
    nameOf: (table) => sources.get(table)?.name ?? '',
    volatileColumns: (table) => sources.get(table)?.volatileColumns ?? [],
  }
  return { sources, catalog }
}

function findingsOf(binder: Binder, statements: StatementPlan[], warnings: string[]): Finding[] {
  const { firstQuotient, options, differences } = binder
  const inexact = options.dividesAsDouble ? firstQuotient : undefined
  const harm = warnings.find((text) => text.includes(RESET))
  return [
    ...ofScript(harm === undefined ? 'advice' : 'wrong-values', harm ?? warnings[0]),
    ...ofScript('wrong-values', inexact?.sql.errorAt(inexact.at, IN_DOUBLES).message),
    ...ofScript('advice', statements.find(({ clockWarning }) => clockWarning)?.clockWarning),
    ...differences.warnings.flatMap((text) => ofScript('advice', text)),
  ]
}

function warningOf(statement: StatementPlan, hasTtl: boolean, isExact: boolean) {
  if (statement.isVolatile) {
    const cause = 'a value of this statement depends on the clock, on chance or on metadata'
    return `${cause}, so an update or a delete may take back the wrong row. ${RESET}`
  }
  const unsafe = statement.operators.filter((each) => !hasOneKey(each) && !mayForget(each))
  if (!hasTtl || unsafe.length === 0) return undefined
  const setting = "the time to live ('table.exec.state.ttl')"
  if (!isExact) {
    return `with ${setting} this statement forgets rows that may change, and can count them twice. ${RESET}`
  }
  return unsafe.every(({ forgets }) => forgets)
    ? `the rows that were printed for a key are not taken back when ${setting} forgets it`
    : `this statement keeps the rows that it may have to take back, also beyond ${setting}`
}

async function planStatement(
  context: StatementContext,
  isExact: boolean,
  readsChanges = false,
): Promise<StatementPlan> {
  const { binder, catalog, prefix, statement, used } = context
  const { database } = binder.workspace
  const { node, written, sql, columns } = await binder.bind(statement.query)
  const reads = new Reads()
  const planner = new QueryPlanner(catalog, prefix, isExact)
  const relation = planner.plan(node, { sql, reads }, readsChanges)
  const operators = planner.operators.all
  for (const operator of operators) checkLimit(operator)
  const windows: WindowPlan[] = []
  for (const window of planner.windows.values()) {
    windows.push({ ...window, inputSql: await printQuery(database, window.input) })
  }
  const all = [
    reads,
    ...[...windows, ...operators.flatMap(({ inputs }) => inputs)].map((part) => part.reads),
  ]
  const streams = new Set(all.flatMap((each) => [...each.streams]))
  const tables = all.flatMap((each) => [...each.tables])
  if (streams.size === 0 && tables.length > 0 && !readsChanges) {
    // No stream looks these tables up, so the statement follows their changes.
    return planStatement(context, isExact, true)
  }
  for (const table of [...streams, ...tables]) used.add(table)
  const isKnown = relation.columns.length === columns.length
  const named = columns.map(({ name, type }, index) => ({
    name: isKnown && relation.columns[index]?.name === undefined ? `EXPR$${index}` : name,
    type,
  }))
  const target = catalog.tables.get(foldName(statement.target?.name ?? ''))
  if (statement.target && catalog.views.has(foldName(statement.target.name))) {
    throw binder.sql.errorAt(statement.target.at, 'a view cannot be written to')
  }
  const { changes = false } = relation
  const sink = sinkOf(binder.sql, statement, target, named, changes)
  const result = isKnown ? relation : { ...relation, columns: [] }
  const upserts =
    changes &&
    sink.keyColumns !== undefined &&
    planUpserts({ sql, reads }, planner.operators, node, result, sink.keyColumns)
  const waits =
    planner.waits || operators.some((operator) => windows.length > 0 || followsWatermark(operator))
  const kind = streams.size === 0 ? 'constant' : waits ? 'windows' : 'rows'
  const query = await orderedQuery(database, node, result, kind, reads)
  return {
    kind,
    at: statement.at,
    query: changes ? changelogSql(query, named.length, sink.keyColumns, upserts) : query,
    node,
    sink,
    reads,
    operators,
    streams,
    windows,
    versions: planner.versions,
    usedColumns: planner.usedColumns,
    changes,
    isVolatile: !isExact && planner.isVolatile(replacedNodes(node, result, sink, upserts)),
    clockWarning: changes ? await clockWarningOf(written, sql, binder.types) : undefined,
    digest: context.digest,
  }
}

/** A reader of the output needs the windows in the order of time. A join may change any order. */
async function orderedQuery(
  database: Database,
  node: SyntaxNode,
  result: Relation,
  kind: StatementPlan['kind'],
  reads: Reads,
): Promise<string> {
  const bound = result.columns.findIndex(({ role }) => isBound(role))
  const isOrdered = nodesIn(node['modifiers']).some(({ type }) => type === 'ORDER_MODIFIER')
  const byWindow = kind === 'windows' && bound >= 0 && !isOrdered ? `#${bound + 1}` : undefined
  const order = result.kind === 'rows' && reads.hasJoin ? `${RECORD}.index` : byWindow
  const printed = await printQuery(database, node)
  return order === undefined ? printed : `SELECT * FROM (${printed}) ORDER BY ${order}`
}
