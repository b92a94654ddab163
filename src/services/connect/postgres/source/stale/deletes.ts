import pg from 'pg'
import { inChunks } from '../../../../../base/in-chunks.ts'
import { memberOf } from '../../../data/members.ts'
import type { ConnectRecord } from '../../../data/record.ts'
import type { Data, Value } from '../../../data/schema.ts'
import type { KeySearch } from '../../../plugins/task.ts'
import type { Connection } from '../../connection.ts'
import { nameOf, type TableName } from '../catalog.ts'
import type { SourceContext } from '../context.ts'
import { EventBatch } from '../events.ts'
import type { Settings } from '../settings.ts'
import type { Table } from '../table.ts'
import { copyLines, fromOf, rowOf } from '../table-rows.ts'
import type { ListedTable } from '../tables.ts'

/**
 * Yields the deletes of the keys that a topic has and its table lacks, or tells the history why it
 * cannot. They precede the table's rows, so that no stale row holds a unique value that one of those
 * needs. Nothing is stored: after a crash, the topic shows which deletes are left. It yields at
 * least once if it has compared a topic that has records.
 */
export async function* staleDeletes(
  { settings, topics, history, progress, clock }: SourceContext,
  connection: Connection,
  listed: ListedTable,
  table: Table,
  source: Value,
): AsyncGenerator<ConnectRecord[], void> {
  const { stale } = history.gaps
  if (stale.areMeant(listed)) return
  const { topic, keySchema } = table
  if (keySchema === undefined) return history.keepStale(listed, 'rekeyed')
  const obstacle = stale.obstacleOf(listed)
  if (obstacle || !settings.deletesStale) return history.keepStale(listed, obstacle ?? 'off')
  const show = (step: string) =>
    progress.show({ phase: `deleting stale rows of ${nameOf(listed)}: ${step}`, snapshot: null })
  const search: KeySearch = {
    topic,
    keySchema,
    classify: (value) => classify(settings, listed, value),
    onProgress: (share) => show(`${Math.floor(100 * share)} % of its topic is read`),
    async *keys() {
      show('comparing the keys')
      const selected = table.description.columns.map(({ name }, index) =>
        table.keyIndexes.includes(index) ? pg.escapeIdentifier(name) : 'null',
      )
      const lines = copyLines(connection, `select ${selected} ${fromOf(listed)}`)
      for (;;) {
        const chunk = await lines.take(settings.maxBatchSize)
        if (chunk === undefined) return
        yield chunk.map((line) => table.keyValuesOf(rowOf(line)))
      }
    },
  }
  for await (const found of topics.staleKeys(search)) {
    if (typeof found === 'string') return history.keepStale(listed, found)
    show('sending the deletes')
    if (found.length === 0) yield []
    for (const keys of inChunks(found, settings.maxBatchSize)) {
      const events = new EventBatch(settings, clock.now())
      for (const key of keys) events.addStale(table, { schema: keySchema, value: key }, source)
      yield events.records
    }
  }
}

function classify({ prefix, server }: Settings, { schema, name }: TableName, event: Data) {
  const source = memberOf(event, 'source')
  const has = (field: string, text: string) => source && memberOf(source, field)?.value === text
  if (!has('name', prefix) || !has('db', server.database)) return 'foreign'
  if (!has('schema', schema) || !has('table', name)) return 'mixed'
  const operation = memberOf(event, 'op')?.value
  return operation === 't' ? 'truncate' : operation === 'd' ? 'delete' : 'row'
}
