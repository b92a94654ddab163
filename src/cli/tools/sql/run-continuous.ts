import { createHash } from 'node:crypto'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import {
  isQueryName,
  QueryError,
  type QueryLimits,
} from '../../../services/sql/continuous/contract.ts'
import { checkScript } from '../../../services/sql/continuous/runtime/check.ts'
import { runScript } from '../../../services/sql/continuous/runtime/run.ts'
import { removeState } from '../../../services/sql/continuous/state/remove-state.ts'
import type { SchemaFinder } from '../../../services/sql/topics/schema-finder.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'
import type { Script } from './failure.ts'
import { StatusReport } from './status-report.ts'

export interface ContinuousQuery {
  readonly script: Script
  readonly limits: QueryLimits
  readonly schemas: SchemaFinder | undefined
}

/** Runs a script until it is interrupted, or its bounded input ends. */
export async function runContinuous(
  client: KafkaClient,
  { script, limits, schemas }: ContinuousQuery,
  options: ParsedOptions,
  context: ToolContext,
): Promise<void> {
  const { terminal } = context
  if (!['json', undefined].includes(options.one('output')) || options.has('output-file')) {
    throw new UsageError('a continuous query prints a line of JSON for each row, and nothing else')
  }
  const checked = await checkScript(script.text)
  const name = options.one('name') ?? usualName(checked.name, script)
  const stopping = new AbortController()
  terminal.onStop(() => stopping.abort())
  const report = new StatusReport(context, name, checked.writes)
  try {
    if (!isQueryName(name)) {
      throw new UsageError('--name takes up to 200 letters, digits, dots, hyphens and underscores')
    }
    if (options.has('reset')) await removeState(client, name)
    const status = await runScript(script.text, {
      client,
      name,
      limits,
      schemas,
      signal: stopping.signal,
      onStatus: (status) => report.show(status),
      async onRows(rows) {
        report.clear()
        context.print(rows.join('\n'))
        await terminal.drained?.()
      },
    })
    report.end(status)
  } catch (error) {
    report.close()
    if (!(error instanceof QueryError)) throw error
    throw new ToolFailure(error.message.replace(/[Rr]eset (it|the query)/, '$& (--reset)'))
  }
}

function usualName(setting: string | undefined, { text, file }: Script): string {
  const base = setting ?? file?.replace(/^.*[/\\]|\.sql$/gi, '') ?? ''
  if (isQueryName(base) && (setting !== undefined || /\.sql$/i.test(file ?? ''))) return base
  // Different names must stay different, and a script without one is known by its text.
  const hash = createHash('sha256').update(setting ?? (/\.sql$/i.test(file ?? '') ? base : text))
  const readable = base.replace(/[^\w.-]+/g, '-').replace(/^[\W_]+|-$/g, '')
  return `${readable.slice(0, 100) || 'query'}-${hash.digest('hex').slice(0, 8)}`
}
