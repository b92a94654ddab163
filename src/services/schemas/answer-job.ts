import { isUtf8 } from 'node:buffer'
import { errorText } from '../../base/error-text.ts'
import { isJson } from '../../base/json/is-json.ts'
import { checkRecords } from './check-records.ts'
import {
  type DecodedForm,
  InvalidSchema,
  type JsonForm,
  type ParsedSchema,
} from './formats/format.ts'
import { protoTokens } from './formats/proto-text.ts'
import { incompatibilities } from './levels.ts'
import { SchemaParser } from './parse-schema.ts'
import { hashOf } from './schema.ts'
import type {
  Description,
  FromWorker,
  Job,
  JobInput,
  JobKind,
  JobResult,
  ValueToEncode,
} from './schema-jobs.ts'
import type { SchemaSource } from './schema-source.ts'
import { DATA_START } from './wire-format.ts'

// These limits bound the results, which are copied to the parent process with its unlimited heap.
const MAX_PROBLEMS = 100
const MAX_LISTED_MESSAGES = 1_000
const MAX_MESSAGE_CHARACTERS = 2_000
const MAX_TEXT_CHARACTERS = 16 * 1024 * 1024
/** A record's JSON may have this many characters, plus the next constant for each of its bytes. */
const JSON_CHARACTERS = 256 * 1024
const JSON_CHARACTERS_PER_BYTE = 200
/** An encoded value may have this many bytes, plus the next constant per character of its JSON. */
const DATA_BYTES = 256 * 1024
const DATA_BYTES_PER_CHARACTER = 16
/** With this much JSON or data, the rest of the records is left for another job. */
const ENOUGH_CHARACTERS = 4 * 1024 * 1024

const parser = new SchemaParser()

/** Runs a job. Only worker processes call this, since a job can take any time and memory. */
export function answerTo(job: Job): FromWorker {
  try {
    return { kind: 'done', result: resultOf(job) }
  } catch (error) {
    if (error instanceof InvalidSchema) return { kind: 'invalid', message: cut(error.message) }
    // The stack has overflowed, or a string or a collection has become too long.
    if (error instanceof RangeError) {
      return { kind: 'invalid', message: `it is too large or nested too deeply (${error.message})` }
    }
    return { kind: 'failed', message: cut(error instanceof Error ? `${error.stack}` : `${error}`) }
  }
}

function resultOf(job: Job): JobResult<JobKind> {
  switch (job.kind) {
    case 'describe':
      return described(job)
    case 'compare': {
      const [next, earlier] = [parser.parse(job.source, true), parser.parse(job.earlier, true)]
      const problems = incompatibilities(next, earlier, job.level)
      const more = problems.length - MAX_PROBLEMS
      return [...problems.slice(0, MAX_PROBLEMS).map(cut), ...(more > 0 ? [`${more} more`] : [])]
    }
    case 'convert': {
      const parsed = parser.parse(job.source, true)
      return bounded((job.isSerialized ? parsed.serialized : parsed.readable) ?? parsed.text)
    }
    case 'decode':
      return decoded(job)
    case 'encode':
      return encoded(job)
    case 'mismatches':
      return mismatches(job)
    case 'sample':
      return sampled(job)
    case 'roundTrip':
      return roundTrip(job)
    case 'recordTypes': {
      const types = parser.parse(job.source, true).recordTypes()
      bounded(types.map(({ name }) => name).join())
      return types
    }
    case 'check':
      return checkRecords(job, parser)
  }
}

function described({ source, isNormalizing }: JobInput<'describe'>): Description {
  const { parsed, flaw } = checked(source)
  const { text, normalized = text } = parsed
  // Comments do not distinguish Protobuf schemas.
  const hash = (each: string) =>
    hashOf(source.schemaType === 'PROTOBUF' ? protoTokens(each, source.references) : each)
  return {
    text: bounded(isNormalizing ? normalized : text),
    fingerprints: { text: hash(isNormalizing ? normalized : text), normalized: hash(normalized) },
    flaw: flaw === undefined ? undefined : cut(flaw),
  }
}

function checked(source: SchemaSource): { parsed: ParsedSchema; flaw: string | undefined } {
  try {
    const parsed = parser.parse(source, false)
    const { missing } = parsed
    return { parsed, flaw: missing && `${JSON.stringify(missing)} leads nowhere` }
  } catch (error) {
    if (!(error instanceof InvalidSchema)) throw error
    return { parsed: parser.parse(source, true), flaw: error.message }
  }
}

function decoded({ source, data, lengths, form }: JobInput<'decode'>): JobResult<'decode'> {
  const schema = parser.parse(source, true)
  let texts = Buffer.allocUnsafe(Math.min(4 * data.length, ENOUGH_CHARACTERS))
  const written: number[] = []
  let [at, size] = [data.byteOffset, 0]
  for (const length of lengths) {
    const bytes = Buffer.from(data.buffer, at + DATA_START, length - DATA_START)
    const json = jsonOf(schema, bytes, form)
    // A character takes up to three bytes.
    const needed = size + 3 * (json?.length ?? 0)
    if (needed > texts.length) texts = Buffer.concat([texts.subarray(0, size)], size + needed)
    const count = json === undefined ? -1 : texts.write(json, size)
    written.push(count)
    at += length
    size += Math.max(count, 0)
    if (size > ENOUGH_CHARACTERS) break
  }
  return { texts: texts.subarray(0, size), lengths: written }
}

function jsonOf(schema: ParsedSchema, bytes: Buffer, form?: DecodedForm): string | undefined {
  try {
    const json = schema.toJson(bytes, form)
    // The text is embedded in responses as it is, and a JSON Schema record may be invalid JSON.
    if (form === 'standard' && !isJson(json)) return undefined
    const allowed = JSON_CHARACTERS + JSON_CHARACTERS_PER_BYTE * bytes.length
    return json.length > Math.min(allowed, MAX_TEXT_CHARACTERS) ? undefined : json
  } catch {
    // Failure is normal here, since other data can look like the wire format by chance.
    return undefined
  }
}

function encoded({ source, values, form }: JobInput<'encode'>): JobResult<'encode'> {
  const schema = parser.parse(source, true)
  const results: (Uint8Array | string)[] = []
  let size = 0
  for (const value of values) {
    const result = dataOf(schema, value, form)
    results.push(result)
    size += result.length
    if (size > ENOUGH_CHARACTERS) break
  }
  return results
}

function dataOf(
  schema: ParsedSchema,
  { json, messageName }: ValueToEncode,
  form?: JsonForm,
): Buffer | string {
  try {
    const data = schema.fromJson(json, messageName, form)
    const allowed = DATA_BYTES + DATA_BYTES_PER_CHARACTER * json.length
    return data.length > allowed ? `encoded, the value has more than ${allowed} bytes` : data
  } catch (error) {
    return cut(errorText(error))
  }
}

function sampled({ source, messageName }: JobInput<'sample'>): JobResult<'sample'> {
  const schema = parser.parse(source, true)
  const types = source.schemaType === 'PROTOBUF' ? schema.recordTypes() : []
  const messages = types.slice(0, MAX_LISTED_MESSAGES).map(({ name }) => name)
  bounded(messages.join())
  try {
    const json = schema.sample(messageName)
    const data = dataOf(schema, { json, messageName })
    return typeof data === 'string' ? { messages, whyNot: data } : { messages, json }
  } catch (error) {
    return { messages, whyNot: cut(errorText(error)) }
  }
}

function roundTrip({ source, data, json }: JobInput<'roundTrip'>): JobResult<'roundTrip'> {
  const schema = parser.parse(source, true)
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.length)
  const messageName = source.schemaType === 'PROTOBUF' ? schema.recordNameOf(bytes) : undefined
  const again = dataOf(schema, { json, messageName })
  return { messageName, isExact: typeof again !== 'string' && again.equals(bytes) }
}

function mismatches({
  source,
  data,
  lengths,
  isJson,
}: JobInput<'mismatches'>): JobResult<'mismatches'> {
  const schema = parser.parse(source, true)
  // A zero byte is an empty list of message indexes, which stands for the first message.
  const indexes = Buffer.alloc(source.schemaType === 'PROTOBUF' ? 1 : 0)
  let at = data.byteOffset
  return lengths.map((length) => {
    const bytes = Buffer.from(data.buffer, at, length)
    at += length
    if (!isJson) return schema.mismatchOf(Buffer.concat([indexes, bytes]), { steps: 0 })?.message
    if (!isUtf8(bytes)) return 'it is not UTF-8'
    const result = dataOf(schema, { json: bytes.toString(), messageName: undefined }, 'standard')
    return typeof result === 'string' ? result : undefined
  })
}

function bounded(text: string): string {
  if (text.length <= MAX_TEXT_CHARACTERS) return text
  throw new InvalidSchema(`written out, it has more than ${MAX_TEXT_CHARACTERS} characters`)
}

function cut(message: string): string {
  if (message.length <= MAX_MESSAGE_CHARACTERS) return message
  // The middle is left out, since a message begins with the place and ends with the cause.
  const half = MAX_MESSAGE_CHARACTERS / 2
  return `${message.slice(0, half)}…${message.slice(-half)}`
}
