import { escapeControlsInLines } from '../../../base/escape-controls.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { ReceivedRecord } from '../../../client/received-records.ts'
import { recordToJson, recordWithJsonValue } from '../../../client/record-json.ts'
import { startWorker } from '../../../env/node/process/worker-process.ts'
import type { RecordDecoder } from '../../../services/schemas/record-decoder.ts'
import { SharedSchemas } from '../../../services/schemas/shared-schemas.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import { ToolFailure } from '../tool-failure.ts'
import { hasTopicLength, type Printer, partPrinters } from './record-format.ts'

export const recordOutputOptions = {
  decode: {
    doc: 'print Avro and Protobuf as JSON, by the schemas in the cluster; a terminal always gets JSON',
  },
  'json-values': {
    doc: 'with -o json: print a value that is JSON as such, and not as a string; valueBase64 has its bytes if they differ',
  },
  format: {
    short: 'f',
    argument: 'FORMAT',
    doc: "%t topic, %p partition, %o offset, %k key, %v value, %h headers, %d time, \\n \\t; {hex} or {base64} after %k, %v or %h; %d{ms}, which is kcat's %T; %T %K %V lengths of topic, key and value; or rpk, rpk-compact for its JSON (default: %v\\n)",
  },
} as const satisfies OptionTable

const KCAT_NOTE =
  "note: %T is the length of the topic's name, as in rpk; for kcat's timestamp, write %d{ms} (see docs/coming-from/kcat.md)"

/** The command has its worker to itself, so no other client waits for a long job. */
const RECORDS_PER_JOB = 2_000

/** Returns a function that gives records of one topic the form that the options ask for. */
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
  const decoder = schemas?.decoder({ recordsPerJob: RECORDS_PER_JOB })
  let hasWarned = false
  return async (records) => {
    const readable = decoder && (await decoded(records, decoder))
    const failure = schemas?.cache.failure
    if (failure && options.has('decode')) {
      throw new ToolFailure(
        `the schemas cannot be read: ${failure.message}; without --decode, records are printed as they are stored`,
      )
    }
    if (failure && !hasWarned) {
      hasWarned = true
      complain(undecodedWarning(failure))
    }
    const parts: Buffer[] = []
    for (let at = 0; at < records.length; at++)
      print(parts, records[at]!, (readable ?? records)[at]!)
    return Buffer.concat(parts)
  }
}

export function undecodedWarning({ message }: Error): string {
  return `ottla: warning: records are not decoded, since the schemas cannot be read: ${message}`
}

/** Returns the records with JSON in place of each key and value that can be decoded. */
async function decoded(
  records: readonly ReceivedRecord[],
  decoder: RecordDecoder,
): Promise<ReceivedRecord[]> {
  const [first] = records
  if (first === undefined) return []
  const textsOf = (part: 'key' | 'value') =>
    decoder.allToJson(
      records.map((record) => record[part]),
      { topic: first.topic },
    )
  const [keys, values] = await Promise.all([textsOf('key'), textsOf('value')])
  return records.map((record, at) => ({
    ...record,
    key: keys[at] ?? record.key,
    value: values[at] ?? record.value,
  }))
}

/** Returns a function that adds the output for a record to `parts`. */
function printerOf(
  options: ParsedOptions,
  isTerminal: boolean,
): (parts: Buffer[], record: ReceivedRecord, readable: ReceivedRecord) => void {
  const shown = (bytes: Buffer) =>
    isTerminal ? Buffer.from(escapeControlsInLines(bytes.toString())) : bytes
  const line = (json: string) => shown(Buffer.from(`${json}\n`))
  const isJson = options.one('output') === 'json'
  if (options.has('json-values')) {
    if (!isJson) throw new UsageError('--json-values needs -o json')
    return (parts, record, readable) => {
      const textOf = (part: 'key' | 'value') =>
        readable[part] === record[part] ? undefined : readable[part]?.toString()
      parts.push(line(recordWithJsonValue(record, { key: textOf('key'), value: textOf('value') })))
    }
  }
  const guarded =
    (print: Printer): Printer =>
    (record, exact) =>
      shown(print(record, exact))
  const printers: Printer[] = isJson
    ? [(record) => line(recordToJson(record))]
    : partPrinters(options.one('format') ?? '%v\\n', guarded)
  // A terminal decodes by default, but hex and Base64 show the stored bytes unless --decode.
  const isExactDecoded = options.has('decode')
  return (parts, record, readable) => {
    for (const print of printers) parts.push(print(readable, isExactDecoded ? readable : record))
  }
}
