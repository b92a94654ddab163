// Checks records against schemas. This runs in a worker, since the input decides what it costs.
import { RecordCursor } from '../../records/record-cursor.ts'
import { type RecordPart, type SchemaId, SchemaPlace } from '../../records/schema-ids.ts'
import type { InvalidRecord } from '../../records/schema-verdict.ts'
import type { ParsedSchema } from './formats/format.ts'
import type { SchemaMismatch, StepCounter } from './formats/mismatch.ts'
import type { SchemaParser } from './parse-schema.ts'
import type { SchemaSource } from './schema-source.ts'

/** A schema that records of a batch name, and may use. */
export interface SchemaToCheck {
  readonly part: RecordPart
  readonly id: SchemaId
  readonly source: SchemaSource
  /** The record types under whose subjects the schema is registered; undefined if any will do. */
  readonly recordNames: readonly string[] | undefined
}

export interface RecordsToCheck {
  readonly schemas: readonly SchemaToCheck[]
  readonly checksContent: boolean
  /** Whole records, as in an uncompressed batch. */
  readonly data: Uint8Array
  readonly count: number
}

export interface CheckedRecords {
  /** How many of the first records were checked, and their size. */
  readonly count: number
  readonly sizeBytes: number
  readonly steps: number
  /** The invalid records. Their indexes count from the first record of the job. */
  readonly invalid: readonly InvalidRecord[]
}

/** The check of a batch ends when it has found this many. */
export const MAX_INVALID_RECORDS = 1_000
/** A job stops after this many steps (tens of milliseconds), and leaves the rest to the next. */
export const STEPS_PER_JOB = 500_000
const MAX_MESSAGE_CHARACTERS = 600
/** Message indexes that stand for the first message. */
const FIRST_MESSAGE = Buffer.of(0)

export function checkRecords(job: RecordsToCheck, parser: SchemaParser): CheckedRecords {
  const bytes = Buffer.from(job.data.buffer, job.data.byteOffset, job.data.length)
  const records = new RecordCursor(bytes, 0, bytes.length, job.count)
  const parts = (['key', 'value'] as const).map((part) => {
    const own = job.schemas.filter((each) => each.part === part)
    return { part, byId: new Map(own.map((each) => [each.id, each])) }
  })
  const parsed = new Map<SchemaToCheck, ParsedSchema>()
  const place = new SchemaPlace()
  const counter: StepCounter = { steps: 0 }
  const invalid: InvalidRecord[] = []
  while (counter.steps < STEPS_PER_JOB && invalid.length < MAX_INVALID_RECORDS && records.next()) {
    for (const { part, byId } of parts) {
      const used = byId.size > 0 && place.find(records, part) ? byId.get(place.id) : undefined
      if (used === undefined) continue
      const schema = parsed.get(used) ?? parser.parse(used.source, true)
      parsed.set(used, schema)
      const data = dataOf(records, place, used)
      const mismatch =
        wrongTypeOf(schema, data, used.recordNames) ??
        (job.checksContent ? schema.mismatchOf(data, counter) : undefined)
      if (mismatch === undefined) continue
      const about = (cause: string) =>
        `the ${part} does not fit the schema ${used.id}: ${cause}`.slice(0, MAX_MESSAGE_CHARACTERS)
      const [message, withoutData] = [about(mismatch.message), about(mismatch.withoutData)]
      invalid.push({ batchIndex: records.index, message, withoutData })
      break
    }
  }
  return { count: records.index + 1, sizeBytes: records.end, steps: counter.steps, invalid }
}

/** Returns the data as it follows the id in the wire format, even if the id is in a header. */
function dataOf(
  records: RecordCursor,
  place: SchemaPlace,
  { part, source }: SchemaToCheck,
): Buffer {
  const rest = records.bytes.subarray(place.restStart, place.restEnd)
  const whole = place.isInHeader ? records[part]() : null
  if (whole === null) return rest
  if (source.schemaType !== 'PROTOBUF') return whole
  return Buffer.concat([rest.length === 0 ? FIRST_MESSAGE : rest, whole])
}

function wrongTypeOf(
  schema: ParsedSchema,
  data: Buffer,
  allowed: readonly string[] | undefined,
): SchemaMismatch | undefined {
  if (allowed === undefined) return undefined
  const name = schema.recordNameOf(data)
  if (name !== undefined && allowed.includes(name)) return undefined
  const message =
    name === undefined
      ? 'its message indexes name no message of the schema'
      : `the schema is not registered under the subject for its message ${name}`
  return { message, withoutData: message }
}
