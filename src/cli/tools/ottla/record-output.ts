import { escapeControlsInLines } from '../../../base/escape-controls.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { ReceivedRecord } from '../../../client/received-records.ts'
import { type Decoded, recordToJson, recordWithJsonValue } from '../../../client/record-json.ts'
import { startWorker } from '../../../env/node/process/worker-process.ts'
import type { RecordDecoder } from '../../../services/schemas/record-decoder.ts'
import { SharedSchemas } from '../../../services/schemas/shared-schemas.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import { ToolFailure } from '../tool-failure.ts'
import { hasTopicLength, type Printer, recordPrinter } from './record-format.ts'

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
    const texts = decoder && (await Promise.all(records.map((each) => textsOf(each, decoder))))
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
    return Buffer.concat(records.map((record, at) => print(record, texts?.[at])))
  }
}

export function undecodedWarning({ message }: Error): string {
  return `ottla: warning: records are not decoded, since the schemas cannot be read: ${message}`
}

async function textsOf(record: ReceivedRecord, decoder: RecordDecoder): Promise<Decoded> {
  const asJson = (bytes: Buffer | null) =>
    bytes === null ? undefined : decoder.toJson(bytes, { topic: record.topic })
  return { key: await asJson(record.key), value: await asJson(record.value) }
}

function printerOf(
  options: ParsedOptions,
  isTerminal: boolean,
): (record: ReceivedRecord, decoded: Decoded | undefined) => Buffer {
  const shown = (bytes: Buffer) =>
    isTerminal ? Buffer.from(escapeControlsInLines(bytes.toString())) : bytes
  const line = (json: string) => shown(Buffer.from(`${json}\n`))
  const isJson = options.one('output') === 'json'
  if (options.has('json-values')) {
    if (!isJson) throw new UsageError('--json-values needs -o json')
    return (record, decoded) => line(recordWithJsonValue(record, decoded))
  }
  const guarded =
    (print: Printer): Printer =>
    (record, exact) =>
      shown(print(record, exact))
  const print: Printer = isJson
    ? (record) => line(recordToJson(record))
    : recordPrinter(options.one('format') ?? '%v\\n', guarded)
  // A terminal decodes by default, but hex and Base64 show the stored bytes unless --decode.
  const isExactDecoded = options.has('decode')
  return (record, decoded) => {
    const readable = decoded === undefined ? record : withTexts(record, decoded)
    return print(readable, isExactDecoded ? readable : record)
  }
}

function withTexts(record: ReceivedRecord, { key, value }: Decoded): ReceivedRecord {
  return {
    ...record,
    key: key === undefined ? record.key : Buffer.from(key),
    value: value === undefined ? record.value : Buffer.from(value),
  }
}
