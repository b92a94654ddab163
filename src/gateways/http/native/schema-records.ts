import { isUtf8 } from 'node:buffer'
import { STEP_LENGTH, type Steps } from '../../../base/steps.ts'
import type { Clock, HttpRequest } from '../../../env/env.ts'
import { HttpError } from '../../../http/http-error.ts'
import { clientName, type EndUser } from '../../../http/listener-security.ts'
import { keyAsJson } from '../../../services/input/key-field.ts'
import { RegistryError } from '../../../services/schemas/registry-error.ts'
import { UnknownSchema } from '../../../services/schemas/schema-cache.ts'
import { type SchemaEncoder, ValueMismatch } from '../../../services/schemas/schema-encoder.ts'
import { SubjectRights } from '../../../services/schemas/subject-rights.ts'
import { CodedError } from '../errors.ts'
import { inTurns } from './in-turns.ts'
import type { BodyRecord, BodyRecords } from './json-body.ts'
import type { RecordOptions, SchemaChoice } from './record-options.ts'

/** Encodes keys and values as the options say. Null stays null. Rejects with `HttpError`. */
export async function encodedRecords(
  encoder: SchemaEncoder,
  { request, user, clock }: { request: HttpRequest; user: EndUser; clock: Clock },
  body: BodyRecords,
  { keySchema, valueSchema }: RecordOptions,
): Promise<readonly BodyRecord[]> {
  const rights = new SubjectRights(user, encoder.schemasTopic)
  if (!rights.maySome('READ')) {
    const reason = `you may not use schemas; that takes READ on the topic ${encoder.schemasTopic}`
    throw new CodedError(40301, reason)
  }
  const caller = { client: clientName(user, request), clock, rights }
  const keys = keySchema && (await encodedParts(encoder, caller, body, 'key', keySchema))
  const values = valueSchema && (await encodedParts(encoder, caller, body, 'value', valueSchema))
  return body.records.map((record, index) => ({
    ...record,
    key: keys?.get(index) ?? record.key,
    value: values?.get(index) ?? record.value,
  }))
}

/** Resolves to the bytes by the index of their record. */
async function encodedParts(
  encoder: SchemaEncoder,
  { client, clock, rights }: { client: string; clock: Clock; rights: SubjectRights },
  { records, placeOf }: BodyRecords,
  part: 'key' | 'value',
  { subject, messageName }: SchemaChoice,
): Promise<ReadonlyMap<number, Buffer | undefined>> {
  const unfit = (index: number, cause: string) =>
    new HttpError(422, `the ${part} in ${placeOf(index)} does not fit ${subject}: ${cause}`)
  const { indexes, texts } = await inTurns(clock, textsOf(records, part, unfit))
  try {
    const schema = await encoder.schemaOf({ subject }, rights)
    const encoded = await encoder.encode(schema, texts, { client, messageName })
    return new Map(indexes.map((index, at) => [index, encoded[at]]))
  } catch (error) {
    if (error instanceof ValueMismatch) throw unfit(indexes[error.index] ?? 0, error.message)
    if (error instanceof UnknownSchema) {
      throw new CodedError(40408, `there is no schema under the subject ${subject}`)
    }
    throw error instanceof RegistryError ? new HttpError(error.status, error.message) : error
  }
}

/** Returns the JSON of the keys or values that are not null, and the indexes of their records. */
function* textsOf(
  records: readonly BodyRecord[],
  part: 'key' | 'value',
  unfit: (index: number, cause: string) => HttpError,
): Steps<{ indexes: number[]; texts: string[] }> {
  const indexes: number[] = []
  const texts: string[] = []
  let length = 0
  for (const [index, { [part]: bytes, keyJson }] of records.entries()) {
    if (bytes === null) continue
    if (!isUtf8(bytes)) throw unfit(index, 'it is not text in the encoding UTF-8')
    indexes.push(index)
    texts.push(part === 'key' ? (keyJson ?? keyAsJson(bytes.toString())) : bytes.toString())
    length += bytes.length
    if (length < STEP_LENGTH) continue
    length = 0
    yield
  }
  return { indexes, texts }
}
