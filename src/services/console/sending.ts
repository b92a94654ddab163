import type { Published, RecordToPublish } from '../../client/publisher.ts'
import type { Position } from '../../client/topic-partition.ts'
import type { RecordToBuild } from '../../records/build.ts'
import { recordIn } from './records.ts'
import {
  type ActionRequest,
  authorize,
  type ConsoleRequest,
  encodeWithSchema,
  overQuota,
  quotaOf,
  refuseInternal,
} from './request.ts'

/**
 * Stores one record. The body may have `key`, `value`, `headers` with `name` and `value`, and
 * `partition`; and subjects in `keySchema` and `valueSchema`, with a Protobuf message in
 * `keyMessage` and `valueMessage`. `keySchemaId` and `valueSchemaId` choose another schema than the
 * subject's latest. `keyBase64` and `valueBase64` give bytes in place of a text, also in a header.
 */
export async function produce(request: ActionRequest): Promise<Position> {
  const { name, body } = request
  authorizeWriting(request, name)
  const headers = body
    .list('headers')
    .map((each) => ({ key: each.text('name'), value: each.bytes('value') }))
  const [key, value] = [await bytesFor(request, 'key'), await bytesFor(request, 'value')]
  return sendOne(request, name, {
    key,
    value,
    headers,
    partition: body.optionalNumber('partition'),
  })
}

/** Stores the bytes of a record again: in its partition, or by its key in another `topic`. */
export async function resend(request: ActionRequest): Promise<Position> {
  const topic = request.body.optionalText('topic') ?? request.name
  authorizeWriting(request, topic)
  const { key, value, headers, partition } = await recordIn(request)
  const place = topic === request.name ? { partition } : {}
  return sendOne(request, topic, { key, value, headers, ...place })
}

export function authorizeWriting(request: ConsoleRequest, topic: string): void {
  authorize(request.user, 'WRITE', 'TOPIC', topic)
  refuseInternal(request, topic)
}

/** Throws `HttpError` while the visitor is over the quota, as a broker would not read then. */
export function chargeWriting(request: ConsoleRequest, records: readonly RecordToBuild[]): void {
  const quota = quotaOf(request)
  if (quota === undefined) return
  quota.produced(0)
  if (quota.throttleMs > 0) throw overQuota(quota, 'writing')
  quota.produced(sizeOf(records))
}

/** Publishes records, without creating a missing topic. */
export function publish(
  { publisher }: ConsoleRequest,
  topic: string,
  records: readonly RecordToPublish[],
): Promise<readonly Published[]> {
  return publisher.publish(topic, records, { mayCreate: () => false })
}

export function sizeOf(records: readonly RecordToBuild[]): number {
  let bytes = 0
  for (const { key, value, headers = [] } of records) {
    bytes += (key?.length ?? 0) + (value?.length ?? 0)
    for (const header of headers) bytes += header.key.length + (header.value?.length ?? 0)
  }
  return bytes
}

async function sendOne(
  request: ActionRequest,
  topic: string,
  record: RecordToPublish,
): Promise<Position> {
  chargeWriting(request, [record])
  const [stored] = await publish(request, topic, [record])
  if (stored === undefined || stored instanceof Error) throw stored
  request.note({ stored })
  return stored
}

async function bytesFor(request: ActionRequest, part: 'key' | 'value'): Promise<Buffer | null> {
  const { body } = request
  const text = body.optionalText(part)
  const subject = body.optionalText(`${part}Schema`)
  if (text === undefined || subject === undefined) return body.bytes(part)
  const id = body.optionalNumber(`${part}SchemaId`)
  const schema = id === undefined ? { subject } : { subject, id }
  return encodeWithSchema(request, part, schema, text, body.optionalText(`${part}Message`))
}
