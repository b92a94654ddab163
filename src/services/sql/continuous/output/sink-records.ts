import type { RecordToSend } from '../../../../client/producer.ts'
import { writtenColumns } from '../../script/script.ts'
import type { Encoding, TopicTable } from '../plan/topic-table.ts'
import { rawBytes } from '../raw-format.ts'
import type { Page } from './text-table.ts'

/** Converts the texts of `Sink.select` to records. */
export function sinkRecords(
  topic: string,
  table: TopicTable | undefined,
  page: Page,
): RecordToSend[] {
  const [values = [], keys = [], timestamps = [], headerLists = []] = page
  const partition = table?.writesFirstPartition ? 0 : undefined
  const written = table === undefined ? [] : writtenColumns(table)
  const column = written.find((each) => each.kind === 'metadata' && each.key === 'headers')
  const hasBytes = column?.type.sql.endsWith('BLOB)')
  return values.map((text, index) => {
    const key = decoded(keys[index] ?? null, table?.key)
    const record = { topic, partition, key, value: decoded(text, table?.value) }
    const [timestamp, headers] = [timestamps[index], headerLists[index]]
    if (!timestamp && !headers) return record
    const entries: { key: string; value: string | null }[] = JSON.parse(String(headers ?? '[]'))
    return {
      headers: entries.map(({ key, value }) => ({
        key,
        value: value === null ? null : Buffer.from(value, hasBytes ? 'base64' : 'utf8'),
      })),
      ...(timestamp && { timestampMs: Number(timestamp.toString()) }),
      ...record,
    }
  })
}

function decoded(text: Buffer | null, encoding: Encoding | undefined): Buffer | null {
  const field = encoding?.format === 'raw' ? encoding.fields[0] : undefined
  return text === null || field === undefined ? text : rawBytes(field.column.type, text)
}
