import type { DuckDBResult } from '@duckdb/node-api'
import { ErrorCode } from '#protocol'
import type { ExactJson } from '../../../base/json/exact-json.ts'
import { BrokerError } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { SCHEMAS_TOPIC } from '../../../config/own-topics.ts'
import type { Timer } from '../../../env/env.ts'
import { Database, type DatabaseOptions } from '../engine/database.ts'
import { withDialectAdvice } from '../engine/other-dialects.ts'
import { foldName } from '../engine/quoting.ts'
import type { SqlText } from '../engine/sql-text.ts'
import { tokensOf } from '../engine/tokens.ts'
import { exactRows, typeText } from '../engine/values.ts'
import { type SchemaFinder, schemasInCluster } from '../topics/schema-finder.ts'
import { Statement } from './statement.ts'
import { definesQuery, isQuery, namesIn, refuseStatement } from './statement-tokens.ts'
import { type MayRead, TopicNames } from './topic-names.ts'
import type { ReadProgress } from './topic-table.ts'

export interface SessionOptions extends DatabaseOptions {
  /** Asked before a topic is listed or read. This includes the topic with the schemas. */
  readonly mayRead?: MayRead | undefined
  /** The topic with the schemas of the registry. Default: `_schemas`. */
  readonly schemasTopic?: string | undefined
  /** Finds the schemas in another way than in `schemasTopic`. */
  readonly schemas?: SchemaFinder | undefined
}

export interface RunOptions {
  /** Ends the statement, which then rejects with the reason of the signal. */
  readonly signal?: AbortSignal | undefined
  readonly onProgress?: ((progress: ReadProgress) => void) | undefined
  /** Called with remarks on the result, such as the number of unreadable records. */
  readonly onNotice?: ((text: string) => void) | undefined
  /** The rows are written to this file, and the result is their number. */
  readonly parquetFile?: string | undefined
}

export interface Column {
  readonly name: string
  /** The name of the type in SQL. */
  readonly type: string
}

/** Receives a result. It is not called for a statement without rows, such as CREATE. */
export interface ResultSink<Value = ExactJson> {
  /** Receives the columns, whose names are unique. */
  columns(columns: readonly Column[]): void
  /** Receives some rows. Further rows are not computed before this resolves. */
  rows(rows: Value[][]): void | Promise<void>
}

/** An interrupt is repeated this often, since DuckDB forgets one that comes between two queries. */
const INTERRUPT_MS = 50

/** Runs statements on the topics of a cluster, one at a time. They share tables and settings. */
export class Session {
  readonly #client: KafkaClient
  readonly #database: Database
  readonly #options: SessionOptions
  readonly #schemas: SchemaFinder
  #mayHaveTables = false
  /** The names in the views and macros that statements have defined. */
  #hiddenNames = new Set<string>()
  readonly #definitions: string[] = []
  readonly #textDecimals = new Set<string>()

  private constructor(client: KafkaClient, database: Database, options: SessionOptions) {
    this.#client = client
    this.#database = database
    this.#options = options
    this.#schemas = options.schemas ?? schemasInCluster(client, options.schemasTopic)
  }

  /** Rejects with `DuckDbUnavailable`. */
  static async open(client: KafkaClient, options: SessionOptions = {}): Promise<Session> {
    return new Session(client, await Database.open(options), options)
  }

  /** Rejects with `SqlError`, the errors of the client, and those of the sink. */
  async run(sql: SqlText, sink: ResultSink, options: RunOptions = {}): Promise<void> {
    const { signal, onProgress, onNotice, parquetFile } = options
    const { mayRead, isSandboxed = false } = this.#options
    const [client, database] = [this.#client, this.#database]
    signal?.throwIfAborted()
    const tokens = tokensOf(sql.text)
    refuseStatement(sql, tokens, isSandboxed)
    const context = {
      client,
      database,
      signal,
      onProgress,
      schemas: this.#permittedSchemas(),
      topics: new TopicNames(client, mayRead),
      ownTables: await this.#ownTables(),
      hiddenNames: this.#hiddenNames,
      definitions: this.#definitions,
      textDecimals: this.#textDecimals,
    }
    this.#mayHaveTables ||= !isQuery(tokens)
    if (definesQuery(tokens)) this.#hiddenNames = this.#hiddenNames.union(namesIn(sql.text, tokens))
    const statement = new Statement(context, sql)
    let timer: Timer | undefined
    const interrupt = () => {
      database.connection.interrupt()
      timer = client.world.clock.after(INTERRUPT_MS, interrupt)
    }
    signal?.addEventListener('abort', interrupt)
    try {
      const result = await statement.start(parquetFile)
      await this.#deliver(result, sink, parquetFile !== undefined, signal)
    } catch (error) {
      signal?.throwIfAborted()
      throw withDialectAdvice(statement.explain(error), sql)
    } finally {
      signal?.removeEventListener('abort', interrupt)
      timer?.cancel()
      // Notices are given after an error too, since they may explain it.
      if (!signal?.aborted) for (const notice of statement.notices) onNotice?.(notice)
      await statement.close()
    }
  }

  /** Closes the database. No statement may be running. */
  close(): void {
    this.#database.close()
  }

  async #deliver(result: DuckDBResult, sink: ResultSink, isCount: boolean, signal?: AbortSignal) {
    try {
      const types = result.columnTypes()
      const hasRows =
        isCount || result.returnType === this.#database.duckdb.ResultReturnType.QUERY_RESULT
      const names = uniqueNames(result.columnNames())
      if (hasRows)
        sink.columns(types.map((type, at) => ({ name: names[at] ?? '', type: typeText(type) })))
      for await (const chunk of result) {
        signal?.throwIfAborted()
        if (hasRows) await sink.rows(exactRows(chunk, types))
      }
    } finally {
      result.closeSync()
    }
  }

  async #ownTables(): Promise<Set<string>> {
    if (!this.#mayHaveTables) return new Set()
    try {
      const rows = await this.#database.rows(
        'SELECT table_schema, table_name FROM information_schema.tables',
      )
      return new Set(
        rows.flatMap(([schema, name]) => [`${name}`, `${schema}.${name}`].map(foldName)),
      )
    } catch (error) {
      // After a transaction has failed, DuckDB accepts only its end.
      if (/transaction/i.test(String(error))) return new Set()
      throw error
    }
  }

  /** Returns the schemas for one statement. It finds none if the user may not read them. */
  #permittedSchemas(): SchemaFinder {
    const { mayRead, schemas: given, schemasTopic = SCHEMAS_TOPIC } = this.#options
    const schemas = this.#schemas
    let isPermitted: Promise<boolean> | undefined
    const read = async () => {
      if (given === undefined && (await mayRead?.(schemasTopic)) === false) return false
      try {
        await schemas.refresh()
        return true
      } catch (error) {
        const code = error instanceof BrokerError ? error.code : undefined
        if (code === ErrorCode.TOPIC_AUTHORIZATION_FAILED) return false
        throw error
      }
    }
    return {
      async refresh() {
        isPermitted ??= read()
        await isPermitted
      },
      async withId(id, topic) {
        if (await isPermitted) return schemas.withId(id, topic)
        return { reason: `its schema is in the topic ${schemasTopic}, which may not be read` }
      },
      latest: async (subject) => ((await isPermitted) ? schemas.latest(subject) : undefined),
    }
  }
}

function uniqueNames(names: readonly string[]): string[] {
  const [taken, seen] = [new Set(names), new Set<string>()]
  return names.map((name) => {
    if (!seen.has(name)) {
      seen.add(name)
      return name
    }
    let number = 1
    while (taken.has(`${name}_${number}`)) number++
    taken.add(`${name}_${number}`)
    return `${name}_${number}`
  })
}
