import { escapeControlsInLines } from '../../../base/escape-controls.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { ReceivedRecord } from '../../../client/received-records.ts'
import { recordToJson } from '../../../client/record-json.ts'
import { startWorker } from '../../../env/node/process/worker-process.ts'
import type { RecordDecoder } from '../../../services/schemas/record-decoder.ts'
import { SharedSchemas } from '../../../services/schemas/shared-schemas.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { hasTopicLength, type Printer, recordPrinter } from './record-format.ts'

export const recordOutputOptions = {
  decode: {
    doc: 'print Avro and Protobuf as JSON, by the schemas in the cluster; a terminal always gets JSON',
  },
  format: {
    short: 'f',
    argument: 'FORMAT',
    doc: "%t topic, %p partition, %o offset, %k key, %v value, %h headers, %d time, \\n \\t; {hex} or {base64} after %k, %v or %h; %d{ms}, which is kcat's %T; %T %K %V lengths of topic, key and value; or rpk, rpk-compact for its JSON (default: %v\\n)",
  },
} as const satisfies OptionTable

const KCAT_NOTE =
  "note: %T is the length of the topic's name, as in rpk; for kcat's timestamp, write %d{ms} (see docs/coming-from/kcat.md)"

/** Returns a function that gives records the form that the options ask for. */
export function recordOutput(
  client: KafkaClient,
  options: ParsedOptions,
  isTerminal: boolean,
  complain: (line: string) => void,
): (records: readonly ReceivedRecord[]) => Promise<Buffer> {
  const print = printerOf(options, isTerminal)
  if (hasTopicLength(options.one('format') ?? '')) complain(KCAT_NOTE)
  // A pipe or file gets the exact bytes, unless --decode is given.
  const isDecoded = isTerminal || options.has('decode')
  // Idle workers keep no process alive, so they need not be closed.
  const schemas = isDecoded ? new SharedSchemas(client, startWorker) : undefined
  const decoder = schemas?.decoder()
  let hasWarned = false
  return async (records) => {
    const readable =
      decoder === undefined
        ? records
        : await Promise.all(records.map((record) => decoded(record, decoder)))
    if (schemas?.cache.failure && !hasWarned) {
      hasWarned = true
      complain(undecodedWarning(schemas.cache.failure))
    }
    // A terminal decodes by default, but hex and Base64 show the stored bytes unless --decode.
    const exact = options.has('decode') ? readable : records
    return Buffer.concat(readable.map((record, at) => print(record, exact[at] ?? record)))
  }
}

export function undecodedWarning({ message }: Error): string {
  return `ottla: warning: records are not decoded, since the schemas cannot be read: ${message}`
}

async function decoded(record: ReceivedRecord, decoder: RecordDecoder): Promise<ReceivedRecord> {
  const asJson = async (bytes: Buffer | null) => {
    const json = bytes === null ? undefined : await decoder.toJson(bytes, { topic: record.topic })
    return json === undefined ? bytes : Buffer.from(json)
  }
  return { ...record, key: await asJson(record.key), value: await asJson(record.value) }
}

function printerOf(options: ParsedOptions, isTerminal: boolean): Printer {
  const guarded = (print: Printer): Printer =>
    isTerminal
      ? (record, exact) => Buffer.from(escapeControlsInLines(print(record, exact).toString()))
      : print
  return options.one('output') === 'json'
    ? guarded((record) => Buffer.from(`${recordToJson(record)}\n`))
    : recordPrinter(options.one('format') ?? '%v\\n', guarded)
}
