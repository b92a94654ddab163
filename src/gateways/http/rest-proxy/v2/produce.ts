import type { Published } from '../../../../client/publisher.ts'
import type { HttpResponse } from '../../../../env/env.ts'
import { TimeBudget } from '../../../../env/time-budget.ts'
import { HttpError } from '../../../../http/http-error.ts'
import type { StoredSchema } from '../../../../services/schemas/schema.ts'
import { CodedError, errorBody } from '../../errors.ts'
import { inUtf8 } from '../../media-type.ts'
import { checkMayPublish, publish, refusalOf } from '../../publish.ts'
import type { Call, ProxyRoute } from '../call.ts'
import { Fields } from '../fields.ts'
import {
  bytesIn,
  FORMATS,
  type Format,
  formatsIn,
  headersIn,
  schemaTypeOf,
  v2Response,
} from '../formats.ts'
import { partitionOf } from '../topics.ts'

const BODY_FIELDS = ['records', 'key_schema', 'key_schema_id', 'value_schema', 'value_schema_id']
/** `headers` and `timestamp` are fields of Strimzi's bridge, which Confluent's v2 lacks. */
const RECORD_FIELDS = ['key', 'value', 'partition', 'headers', 'timestamp']
const MAX_RECORDS = 50_000
const SCHEMA_MISSING = { key: 42201, value: 42202 } as const

type Side = keyof typeof SCHEMA_MISSING

export const produceRoutes: readonly ProxyRoute[] = [
  ['POST', '/topics/:topic', produce],
  ['POST', '/topics/:topic/partitions/:partition', produce],
]

function produce(call: Call): Promise<HttpResponse> {
  const { gateway, request, user, path } = call
  checkMayPublish(user, path['topic'] ?? '')
  const [format] = formatsIn(request.header('content-type'))
  if (format === undefined) {
    const type = 'application/vnd.kafka.FORMAT.v2+json'
    throw new HttpError(415, `the content type must be ${type}, with one of ${FORMATS.join(', ')}`)
  }
  return gateway.bodies.with(request, user, async (bytes) => {
    const body = await Fields.of(call, inUtf8(bytes), 422)
    return store(call, body.only(BODY_FIELDS), format)
  })
}

/** Stores nothing unless all records are well-formed. */
async function store(call: Call, body: Fields, format: Format): Promise<HttpResponse> {
  const { gateway, user, path } = call
  const { topic = '' } = path
  const partition =
    path['partition'] === undefined ? undefined : (await partitionOf(call)).partition
  const given = await mapped(call, body.objects('records', MAX_RECORDS), (record) => ({
    fields: record.only(RECORD_FIELDS),
    partition: record.integer('partition') ?? partition,
    headers: headersIn(record, 'key'),
    timestampMs: record.timeMs('timestamp') ?? gateway.context.env.clock.now(),
  }))
  if (given.length === 0) body.refuse('records', 'must be a list of at least one record')
  const all = given.map(({ fields }) => fields)
  const keys = await encoded(call, body, all, format, 'key')
  const values = await encoded(call, body, all, format, 'value')
  const records = given.map(({ partition, headers, timestampMs }, at) => {
    const [key = null, value = null] = [keys.bytes[at], values.bytes[at]]
    return { key, value, partition, headers, timestampMs }
  })
  return v2Response({
    offsets: (await publish(gateway, user, topic, records)).map(offsetData),
    key_schema_id: keys.schema?.id ?? null,
    value_schema_id: values.schema?.id ?? null,
  })
}

/** Encodes the keys or the values of all records. */
async function encoded(
  call: Call,
  body: Fields,
  records: readonly Fields[],
  format: Format,
  side: Side,
): Promise<{ readonly bytes: readonly (Buffer | null)[]; readonly schema?: StoredSchema }> {
  if (schemaTypeOf(format) === undefined) {
    return { bytes: await mapped(call, records, (record) => bytesIn(record, side, format)) }
  }
  const given = records.flatMap((record, at) => {
    const json = record.json(side)
    return json === undefined ? [] : [{ json, at }]
  })
  const bytes: (Buffer | null)[] = records.map(() => null)
  const schema = await schemaIn(call, body, format, side)
  if (schema === undefined) {
    if (given.length === 0) return { bytes }
    const reason = `the request has ${side}s, but neither ${side}_schema nor ${side}_schema_id`
    throw new CodedError(SCHEMA_MISSING[side], reason)
  }
  const texts = given.map(({ json }) => json)
  const placeOf = (index: number) => `records[${given[index]?.at}].${side}`
  const results = await call.schemas.encode(call, schema, texts, placeOf)
  for (const [index, { at }] of given.entries()) bytes[at] = results[index] ?? null
  return { bytes, schema }
}

async function schemaIn(call: Call, body: Fields, format: Format, side: Side) {
  const subject = `${call.path['topic']}-${side}`
  const [id, text] = [body.integer(`${side}_schema_id`), body.text(`${side}_schema`)]
  const type = schemaTypeOf(format) ?? 'AVRO'
  if (id === undefined) {
    return text === undefined ? undefined : call.schemas.register(call, subject, type, text)
  }
  const found = await call.schemas.find(call, { id, subject })
  if (found.schemaType === type) return found
  throw new CodedError(42207, `the schema ${id} is of the type ${found.schemaType}, not ${format}`)
}

async function mapped<Item, Result>(
  { gateway }: Call,
  items: Iterable<Item>,
  convert: (item: Item) => Result,
): Promise<Result[]> {
  const budget = new TimeBudget(gateway.client.world.clock)
  const results: Result[] = []
  for (const item of items) {
    results.push(convert(item))
    // One record may have thousands of headers.
    if (budget.isOver(true)) await budget.pause()
  }
  return results
}

function offsetData(outcome: Published) {
  if (!(outcome instanceof Error)) {
    return { partition: outcome.partition, offset: outcome.offset, error_code: null, error: null }
  }
  const refusal = refusalOf(outcome)
  // Confluent's proxy has the code 50003 for retriable errors, and 50002 for others.
  const general = refusal.status >= 503 ? 50003 : 50002
  const code = [404, 409].includes(refusal.status) ? errorBody(refusal).error_code : general
  return { partition: null, offset: null, error_code: code, error: refusal.message }
}
