import { didYouMean } from '../../../base/nearest.ts'
import { isSecret } from '../../../base/secrets.ts'
import type { SqlText } from '../engine/sql-text.ts'
import { tokensOf } from '../engine/tokens.ts'
import { parseScript } from '../script/parse-script.ts'
import { tableOfQuery, topicOf } from '../script/parse-table.ts'
import type { Name, QueryTable, Script, Statement, Table, View } from '../script/script.ts'
import {
  type Connection,
  fill,
  forReading,
  forWriting,
  isChangelog,
  type Options,
  topicOptions,
} from './connector.ts'
import { insertStatements } from './insert.ts'
import { flinkName, flinkText, freeName } from './printing.ts'
import { flinkQuery } from './queries.ts'
import { findByName, type Relation } from './scope.ts'
import { type SourceRequest, SourceTable } from './source-table.ts'
import { declarable } from './types.ts'

export const MAX_WARNINGS = 200

const OWN_SETTINGS: Readonly<Record<string, string>> = {
  'ottla.late.topic': 'Flink drops late records, and counts them in numLateRecordsDropped',
  'ottla.unreadable.topic': 'Flink skips unreadable records, and keeps no copy',
  'ottla.fail-on-data-loss': "Flink follows 'properties.auto.offset.reset' if records are gone",
  'ottla.max-future': 'in Flink, one time far in the future closes all windows',
  'ottla.max-ahead': 'in Flink, one time far ahead closes the windows before it',
  'ottla.state.ttl.scope': 'in Flink, each entry of the state expires on its own',
}

export interface Warning {
  readonly line: number
  readonly column: number
  readonly reason: string
}

export interface OutputTopic {
  readonly topic: string
  readonly servers: string
  readonly isCompacted: boolean
}

export interface FlinkScript {
  readonly text: string
  /** The topic of each INSERT. A sink that reuses its transactional ids fails without it. */
  readonly outputs: readonly OutputTopic[]
  /** The first `MAX_WARNINGS` warnings, in the order of the script. */
  readonly warnings: readonly Warning[]
}

/**
 * Writes a script for Flink's SQL client, also one that Ottla refuses to run. `name` is that of the
 * job, unless the script sets `pipeline.name`. Throws `SqlError`.
 */
export function flinkScript(text: string, name: string, connection: Connection): FlinkScript {
  return new ScriptWriter(parseScript(text), connection).write(name)
}

/** Declares each table and view when a query first needs it, and in the form that it needs. */
class ScriptWriter {
  readonly #script: Script
  readonly #connection: Connection
  /** The declared tables. Those of CREATE TABLE … AS are added once their columns are known. */
  readonly #tables: Table[]
  readonly #statements: string[] = []
  readonly #outputs: OutputTopic[] = []
  readonly #warnings = new Map<string, Warning>()
  /** The tables and views declared so far. A view is undefined while it is being written. */
  readonly #relations = new Map<string, Relation | undefined>()
  readonly #names: { readonly name: string }[] = []

  constructor(script: Script, connection: Connection) {
    this.#script = script
    this.#tables = [...script.tables]
    this.#connection = connection
  }

  write(defaultName: string): FlinkScript {
    const { statements, sql } = this.#script
    if (statements.length === 0) throw sql.errorAt(sql.text.length, 'there is no INSERT or SELECT')
    const settings = this.#settings(defaultName)
    for (const table of this.#script.queryTables) this.#tables.push(this.#tableOf(table))
    const queries = statements.map(({ query }) => this.#query(query))
    const job = settings.get('pipeline.name') ?? defaultName
    for (const [index, statement] of statements.entries()) {
      this.#statements.push(
        ...this.#statementsFor(statement, queries[index]!, `flink-${job}-${index + 1}`),
      )
    }
    const head = [...settings].map(([key, value]) => `SET ${flinkText(key)} = ${flinkText(value)};`)
    const parts = [head.join('\n'), ...this.#statements.map((statement) => `${statement};`)]
    const warnings = [...this.#warnings.values()].sort(
      (left, right) => left.line - right.line || left.column - right.column,
    )
    return { text: `${parts.join('\n\n')}\n`, outputs: this.#outputs, warnings }
  }

  readonly #warn = (sql: SqlText, at: number, reason: string): void => {
    if (this.#warnings.size >= MAX_WARNINGS) return
    const { message, line = 1, column = 1 } = sql.errorAt(at, reason)
    this.#warnings.set(message, { line, column, reason })
  }

  readonly #warnAt = (at: number, reason: string): void => this.#warn(this.#script.sql, at, reason)

  #settings(name: string): Options {
    const settings: Options = new Map([['pipeline.name', name]])
    for (const setting of this.#script.settings) {
      const { key, value, at } = setting
      if (isSecret(key, value)) this.#warnAt(at, `${key} may be a secret, and is left out`)
      else if (!key.startsWith('ottla.')) settings.set(key, value)
      else this.#warnAt(at, OWN_SETTINGS[key] ?? `Flink has no ${key}`)
    }
    return fill(settings, {
      'table.local-time-zone': 'UTC',
      // The last row of a key wins. Flink 2.3 would ask for ON CONFLICT, which 2.2 cannot parse.
      'table.exec.sink.require-on-conflict': 'false',
      // Flink commits its output at checkpoints.
      'execution.checkpointing.interval': '1 s',
    })
  }

  /** Returns the table of CREATE TABLE … AS, with columns only if a key or a query needs them. */
  #tableOf(table: QueryTable): Table {
    const { sql, timeZone } = this.#script
    const { columns, watermark, primaryKey } = table
    const isRead = tokensOf(sql.text.slice(table.at))
      .slice(1)
      .some(({ text }) => findByName([table], text))
    if (!isRead && columns.length + primaryKey.length === 0 && watermark === undefined) {
      return { ...table, primaryKey: [], topic: topicOf(table) }
    }
    const results = (this.#query(table.query).columns ?? []).map(({ name, type }) => ({
      name,
      type: declarable(type, timeZone === undefined),
    }))
    return tableOfQuery(sql, table, results)
  }

  #query(sql: SqlText): Relation {
    const tables = this.#tables
    return flinkQuery({
      sql,
      warn: (at, reason) => this.#warn(sql, at, reason),
      relation: (name) => this.#relation(name, sql),
      keyOf: (name) => {
        const key = findByName(tables, name)?.primaryKey
        return key?.length ? key : undefined
      },
      versionsOf: ({ name }, isAtEventTime, hasZone) => {
        const table = findByName(tables, name)!
        return isAtEventTime && table.watermark
          ? this.#source(table, 'declared')
          : this.#source(table, 'constant', hasZone)
      },
      declareAll: () => {
        const words = tokensOf(sql.text).filter(({ kind }) => kind === 'word' || kind === 'name')
        const isDeclared = (name: string) => findByName([...tables, ...this.#script.views], name)
        for (const { text: name, start: at } of words)
          if (isDeclared(name)) this.#relation({ name, at }, sql)
      },
    })
  }

  #relation({ name, at }: Name, sql: SqlText): Relation {
    const [tables, views] = [this.#tables, this.#script.views]
    const [table, view] = [findByName(tables, name), findByName(views, name)]
    if (view !== undefined) return this.#once(view, 'view', () => this.#view(view))
    if (table === undefined) {
      const advice = didYouMean(
        name,
        [...tables, ...views].map((each) => each.name),
        '; declare it with CREATE TABLE',
      )
      throw sql.errorAt(at, `there is no table ${name}${advice}`)
    }
    const isStream = table.primaryKey.length === 0
    const mayBeJoined =
      tables.some(({ primaryKey }) => primaryKey.length > 0) &&
      /\bjoin\b/i.test(this.#script.sql.text)
    return this.#source(table, isStream && mayBeJoined ? 'needed' : 'declared')
  }

  #once({ name, at }: Name, form: string, make: () => Relation): Relation {
    const key = `${form} ${name}`
    if (this.#relations.has(key)) {
      const made = this.#relations.get(key)
      if (made === undefined) throw this.#script.sql.errorAt(at, `${name} reads from itself`)
      return made
    }
    this.#relations.set(key, undefined)
    const relation = make()
    this.#relations.set(key, relation)
    return relation
  }

  #view(view: View): Relation {
    const query = this.#query(view.query)
    const name = flinkName(this.#claim(view.name))
    const names = view.columns.map((column) => column.name)
    const list = names.length === 0 ? '' : ` (${names.map(flinkName).join(', ')})`
    this.#statements.push(`CREATE VIEW ${name}${list} AS\n${query.sql}`)
    const columns = query.columns?.map((column, index) => ({
      ...column,
      name: names[index] ?? column.name,
    }))
    return { ...query, sql: name, columns }
  }

  #source(table: Table, time: SourceRequest['time'], hasZone = false): Relation {
    return this.#once(table, `${time} ${hasZone}`, () => {
      const source = new SourceTable({
        table,
        time,
        hasZone,
        isInUtc: this.#script.timeZone === undefined,
        options: forReading(
          topicOptions(table, this.#connection, this.#warnAt),
          table,
          this.#script.settings.some(({ key }) => key === 'ottla.unreadable.topic'),
          this.#warnAt,
        ),
        name: this.#claim(table.name),
        recordsName: this.#claim(`${table.name}_records`),
        script: this.#script.sql,
        warn: this.#warn,
      })
      this.#statements.push(...source.statements)
      return source.relation
    })
  }

  /** Each INSERT gets a table of its own, since each needs its own transactional ids. */
  #statementsFor(statement: Statement, query: Relation, id: string): string[] {
    const { target } = statement
    if (target === undefined) return [query.sql]
    const undeclared = {
      topic: target.name,
      columns: [],
      watermark: undefined,
      primaryKey: [],
      options: [],
    }
    const table = findByName(this.#tables, target.name) ?? { ...target, ...undeclared }
    const options = topicOptions(table, this.#connection, this.#warnAt)
    this.#outputs.push({
      topic: table.topic,
      servers: options.get('properties.bootstrap.servers')!,
      isCompacted: table.primaryKey.length > 0,
    })
    return insertStatements({
      statement,
      query,
      table,
      name: this.#claim(table.name),
      isChangelog: isChangelog(options),
      isInUtc: this.#script.timeZone === undefined,
      optionsFor: (changed) => forWriting(changed(options), table, id),
      script: this.#script.sql,
      warn: this.#warnAt,
    })
  }

  /** Returns a name that no table in Flink has yet. */
  #claim(wanted: string): string {
    const name = freeName(wanted, this.#names)
    this.#names.push({ name })
    return name
  }
}
