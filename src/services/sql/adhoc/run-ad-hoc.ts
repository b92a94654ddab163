import type { Json } from '../../../base/json/json.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { normalizedSql } from '../engine/normalized-sql.ts'
import { statementsOf } from '../engine/tokens.ts'
import { plainValue } from '../engine/values.ts'
import { type ResultSink, type RunOptions, Session, type SessionOptions } from './session.ts'

export type AdHocOptions = SessionOptions & Omit<RunOptions, 'parquetFile'>

export const DISCARDED: ResultSink = { columns: () => undefined, rows: () => undefined }

/**
 * Runs statements in a database of their own. The sink gets the result of the last. Rejects with
 * `SqlError`, `DuckDbUnavailable`, and the errors of the client.
 */
export async function runAdHoc(
  client: KafkaClient,
  sql: string,
  options: AdHocOptions,
  sink: ResultSink<Json>,
): Promise<void> {
  const script = normalizedSql(sql)
  const statements = statementsOf(script)
  if (statements.length === 0) throw script.errorAt(0, 'there is no statement')
  const plain: ResultSink = {
    columns: (columns) => sink.columns(columns),
    rows: (rows) => sink.rows(rows.map((row) => row.map(plainValue))),
  }
  const session = await Session.open(client, options)
  try {
    for (const statement of statements) {
      await session.run(statement, statement === statements.at(-1) ? plain : DISCARDED, options)
    }
  } finally {
    session.close()
  }
}
