import type { Script } from '../../script/script.ts'
import type { SchemaFinder } from '../../topics/schema-finder.ts'
import { TopicDecoder } from '../../topics/topic-decoder.ts'
import { KeyedTable } from '../input/keyed-table.ts'
import { RecordParser } from '../input/record-parser.ts'
import { Stream } from '../input/stream.ts'
import type { Stage } from '../operators/stage.ts'
import { TextTable } from '../output/text-table.ts'
import { type Plan, type PlanOptions, planScript, type StatementPlan } from '../plan/plan.ts'
import { ZONE_STEP_MS } from '../plan/time-zone.ts'
import { isTable, type TopicTable } from '../plan/topic-table.ts'
import type { StoredStatement } from '../state/checkpoint.ts'
import { immediateViewSql } from '../windows/fixed-windows.ts'
import { WindowedStatement } from '../windows/windowed-statement.ts'
import type { Workspace } from '../workspace.ts'
import { OperatorChain } from './operator-chain.ts'

/** The parts of a planned script, with their tables and views in DuckDB. All are empty at first. */
export interface Dataflow {
  readonly plan: Plan
  readonly workspace: Workspace
  readonly texts: TextTable
  readonly streams: readonly Stream[]
  readonly tables: readonly KeyedTable[]
  readonly windowed: readonly WindowedStatement[]
  /** The operators of each statement, in the order of the script. */
  readonly chains: readonly OperatorChain[]
  readonly stages: readonly Stage[]
  /** Describes in words what a stored state depends on. A restart must have the same. */
  readonly layout: readonly string[]
  /** The statements of the plan, as a checkpoint lists them. */
  readonly statements: readonly StoredStatement[]
}

/**
 * Plans a script in a new workspace, which the caller must close if this resolves. It needs no
 * cluster. Rejects with `SqlError` if the script is wrong, or DuckDB cannot run its plan.
 */
export async function openDataflow(
  workspace: Workspace,
  script: Script,
  options: PlanOptions,
  schemas: SchemaFinder,
): Promise<Dataflow> {
  try {
    return await createDataflow(workspace, await planScript(workspace, script, options), schemas)
  } catch (error) {
    workspace.close()
    throw error
  }
}

async function createDataflow(
  workspace: Workspace,
  plan: Plan,
  schemas: SchemaFinder,
): Promise<Dataflow> {
  const texts = new TextTable(workspace)
  await texts.create()
  const usedColumns = plan.statements.every((statement) => statement.usedColumns)
    ? new Set(plan.statements.flatMap((statement) => [...(statement.usedColumns ?? [])]))
    : undefined
  const streams: Stream[] = []
  const tables: KeyedTable[] = []
  const isBoundedRun = plan.statements.every(({ streams }) => [...streams].every(({ end }) => end))
  for (const [table, source] of plan.sources) {
    const parser = new RecordParser(
      workspace,
      source,
      new TopicDecoder(schemas, table.topic),
      usedColumns,
    )
    const versions = plan.statements
      .flatMap((statement) => statement.versions)
      .flatMap((each) => (each.table === table ? [each.name] : []))
    if (!plan.statements.some((statement) => statement.streams.has(table)))
      tables.push(new KeyedTable(workspace, source, parser, versions, plan.settings, isBoundedRun))
    else streams.push(new Stream(workspace, source, parser, streams.length, timingOf(plan, table)))
  }
  for (const part of [...streams, ...tables]) await part.create()
  const windowed: WindowedStatement[] = []
  const chains: OperatorChain[] = []
  const stages: Stage[] = []
  for (const statement of plan.statements) {
    try {
      const each =
        statement.kind === 'windows'
          ? new WindowedStatement(workspace, texts, statement, streams, windowed.length)
          : undefined
      if (each) windowed.push(each)
      else await createImmediateViews(workspace, statement)
      const chain = new OperatorChain(plan, statement, each)
      await chain.create(workspace, stages.length, tables)
      chains.push(chain)
      for (const stage of chain.stages) stages.push(stage)
      await workspace.columnsOf(statement.sink.select(statement.query))
    } catch (error) {
      // DuckDB's position is in the rewritten query, so the error points at the whole statement.
      throw plan.sql.slice(statement.at, statement.at).explain(error)
    }
  }
  const layout = [
    ...streams.map(({ table }) => `the stream ${table.topic}`),
    ...[...windowed, ...stages].map((part) => part.layout),
  ]
  const statements = chains.map(storedStatementOf)
  return { plan, workspace, texts, streams, tables, windowed, chains, stages, layout, statements }
}

function storedStatementOf({ statement, stages, windowed }: OperatorChain): StoredStatement {
  return {
    target: statement.sink.topic ?? '',
    inputs: [...new Set([...statement.streams].map(({ topic }) => topic))].sort().join(', '),
    digest: statement.digest,
    hasState: stages.length > 0 || (windowed?.windows.some(({ stored }) => stored) ?? false),
  }
}

async function createImmediateViews(workspace: Workspace, { windows }: StatementPlan) {
  for (const window of windows) {
    const { spec } = window.call
    if (spec.kind === 'fixed') await workspace.run(immediateViewSql(window, spec))
  }
}

/** Returns what the statements ask of a stream's time. No time is suspect unless one follows it. */
function timingOf(plan: Plan, table: TopicTable) {
  const own = plan.statements.filter(({ streams }) => streams.has(table))
  const byEventTime = own.filter(
    ({ kind, windows }) => kind === 'windows' && !windows.some(({ isByClock }) => isByClock),
  )
  const lengths = byEventTime
    .flatMap(({ windows }) => windows)
    .map(({ call: { spec } }) => (spec.kind === 'fixed' ? spec.sizeMs : spec.gapMs))
  const isFollowed = byEventTime.length > 0 || own.some(({ versions }) => versions.length > 0)
  return {
    paneMs: paneMsOf(plan, table),
    windowMs: lengths.length > 0 ? Math.min(...lengths) : 0,
    maxAheadMs: isFollowed && !isTable(table) ? plan.settings.maxAheadMs : Infinity,
  }
}

/**
 * Returns the size of a pane: the greatest common divisor of the slides and offsets of the fixed
 * windows over this stream. Every window begins where a pane does.
 */
function paneMsOf({ statements }: Plan, table: TopicTable): number {
  const divisor = (left: number, right: number): number =>
    right === 0 ? left : divisor(right, left % right)
  return statements
    .flatMap(({ kind, windows }) => (kind === 'windows' ? windows : []))
    .flatMap(({ call: { spec, timeZone }, reads }) =>
      spec.kind === 'fixed' && reads.streams.has(table)
        ? [spec.slideMs, Math.abs(spec.offsetMs), timeZone === undefined ? 0 : ZONE_STEP_MS]
        : [],
    )
    .reduce(divisor, 0)
}
