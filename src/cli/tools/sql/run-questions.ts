import type { KafkaClient } from '../../../client/kafka-client.ts'
import { usableCores } from '../../../env/node/process/cores.ts'
import { Session, type SessionOptions } from '../../../services/sql/adhoc/session.ts'
import { DEFAULT_MEMORY_BYTES } from '../../../services/sql/engine/database.ts'
import { normalizedSql } from '../../../services/sql/engine/normalized-sql.ts'
import { statementsOf } from '../../../services/sql/engine/tokens.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'
import type { Script } from './failure.ts'
import { Results } from './results.ts'

/** With less memory, a thread of DuckDB cannot hold its part of a join or an aggregate. */
const BYTES_PER_THREAD = 128 * 1024 * 1024

export interface Questions {
  /** The script, or undefined to read statements from a prompt. */
  readonly script: Script | undefined
  readonly engine: SessionOptions
}

/** Runs statements on the records that topics have now. */
export async function runQuestions(
  client: KafkaClient,
  { script, engine }: Questions,
  options: ParsedOptions,
  context: ToolContext,
): Promise<void> {
  const format = options.choice('output', ['table', 'json', 'csv', 'parquet']) ?? 'table'
  const file = options.one('output-file')
  if (format !== 'parquet' && file !== undefined) {
    throw new UsageError('--output-file is for -o parquet; other formats go to standard output')
  }
  if (format === 'parquet' && script === undefined) throw new UsageError('-o parquet needs a query')
  if (format === 'parquet' && file === undefined && context.terminal.isInteractive) {
    throw new UsageError('-o parquet needs --output-file FILE, or > FILE')
  }
  const statements = script && statementsOf(normalizedSql(script.text))
  if (statements?.length === 0)
    throw new UsageError(`${script?.file ?? 'the SQL'} has no statement`)
  const most = Math.floor((engine.memoryBytes ?? DEFAULT_MEMORY_BYTES) / BYTES_PER_THREAD)
  const threads = Math.max(1, Math.min(usableCores(), most))
  const session = await Session.open(client, { threads, ...engine })
  const results = new Results(session, context)
  try {
    if (statements === undefined) {
      const { runPrompt } = await import('./prompt.ts')
      if (format !== 'parquet') await runPrompt(results, format, context)
      return
    }
    const running = new AbortController()
    context.terminal.onStop(() => running.abort(new ToolFailure('interrupted')))
    if (format === 'parquet') await results.writeParquet(statements, file, running.signal)
    else for (const sql of statements) await results.print(sql, format, running.signal)
  } finally {
    session.close()
  }
}
