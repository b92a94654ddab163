import { isUtf8 } from 'node:buffer'
import { parsedJson } from '../../../base/json/json.ts'
import { NameMap } from '../../../base/name-map.ts'
import type { ReceivedRecord } from '../../../client/received-records.ts'
import { AmqpError, decodeError } from '../amqp/amqp-error.ts'
import { decode } from '../amqp/decoder.ts'
import { Encoder, encode, MAP } from '../amqp/encoder.ts'
import { type BodySection, decodeMessage } from '../amqp/message.ts'
import { itemsOf, symbol, textOf, type Value } from '../amqp/values.ts'
import {
  ANNOTATIONS,
  BODY,
  DELIVERY_ANNOTATIONS,
  FIELDS,
  FOOTER,
  ID_TYPES,
  OWN_ANNOTATIONS,
  PARTITION_KEY,
  RESERVED,
  TYPES,
  valueOfHeader,
} from './headers.ts'

const SEQUENCE_NUMBER = encode(symbol('x-opt-sequence-number'))
const OFFSET = encode(symbol('x-opt-offset'))
const ENQUEUED_TIME = encode(symbol('x-opt-enqueued-time'))
const TEXT_KEY = encode(symbol(PARTITION_KEY))
/** A key that is not UTF-8 goes into this annotation, since partition keys must be text. */
const BINARY_KEY = encode(symbol('x-opt-kafka-key'))
const NONE: Value[] = []

type Event = Pick<ReceivedRecord, 'offset' | 'timestampMs' | 'key' | 'value' | 'headers'>
type Headers = NameMap<Buffer | null>

/** The sections of an event. Maps are flat lists of keys and values. Empty ones are not sent. */
interface Sections {
  readonly header: Value[]
  readonly delivery: Value[]
  readonly annotations: Value[]
  readonly properties: Value[]
  readonly application: Value[]
  readonly body: readonly BodySection[]
  readonly footer: Value[]
}

/** Encodes a record as an event. `added` has keys and values of more delivery annotations. */
export function messageOf(record: Event, added = NONE): Buffer {
  const { key, offset, timestampMs } = record
  const { header, delivery, annotations, properties, application, body, footer } =
    sectionsOf(record)
  const out = new Encoder()
  if (header.length > 0) out.descriptor('header').value(header)
  if (delivery.length + added.length > 0) {
    out.descriptor('delivery-annotations').value({ type: 'map', value: [...delivery, ...added] })
  }
  const count = annotations.length + (key === null ? 6 : 8)
  const place = out.descriptor('message-annotations').begin(MAP, count)
  for (const item of annotations) out.value(item)
  out.raw(SEQUENCE_NUMBER).int64('long', offset).raw(OFFSET).value(String(offset))
  out.raw(ENQUEUED_TIME).int64('timestamp', timestampMs)
  if (key !== null) {
    if (isUtf8(key)) out.raw(TEXT_KEY).value(key.toString())
    else out.raw(BINARY_KEY).value(key)
  }
  out.end(place)
  if (properties.length > 0) out.descriptor('properties').value(properties)
  if (application.length > 0) {
    out.descriptor('application-properties').value({ type: 'map', value: application })
  }
  for (const { name, value } of body) out.descriptor(name).value(value)
  if (footer.length > 0) out.descriptor('footer').value({ type: 'map', value: footer })
  return out.take()
}

function sectionsOf({ value, headers: all }: Event): Sections {
  if (all.length === 0) return plainSections(value, NONE)
  // The keys of a map must differ, so of a repeated header the last one counts.
  const headers: Headers = new NameMap()
  for (const header of all) headers.set(header.key, header.value)
  try {
    if (all.some(({ key }) => RESERVED.has(key))) return restoredSections(value, headers)
  } catch (error) {
    // Another client has written these headers. The receiver gets them as they are.
    if (!(error instanceof AmqpError)) throw error
  }
  const application: Value[] = []
  for (const [key, bytes] of headers) application.push(key, valueOfHeader(bytes, undefined))
  return plainSections(value, application)
}

function plainSections(value: Buffer | null, application: Value[]): Sections {
  const body = bodyOf(value, undefined)
  return {
    header: NONE,
    delivery: NONE,
    annotations: NONE,
    properties: NONE,
    application,
    body,
    footer: NONE,
  }
}

/** Rebuilds the sections that `recordsOf` has stored. Throws `AmqpError` for foreign headers. */
function restoredSections(value: Buffer | null, headers: Headers): Sections {
  const typeOf = typesIn(headers.get(TYPES))
  const fieldsOf = (section: keyof typeof FIELDS) => {
    const fields = FIELDS[section].map(([key, fixed]) => {
      const type = fixed === 'id' ? (typeOf(key) ?? 'string') : fixed
      if (fixed === 'id' && !ID_TYPES.has(type)) throw decodeError('An id has the wrong type.')
      return valueOfHeader(headers.get(key) ?? null, type)
    })
    return fields.some((field) => field !== null) ? fields : NONE
  }
  const mapOf = (key: string) => {
    const bytes = headers.get(key)
    return bytes ? itemsOf(decode(bytes)) : NONE
  }
  const [annotations, delivery] = [mapOf(ANNOTATIONS), mapOf(DELIVERY_ANNOTATIONS)]
  if (
    [...annotations, ...delivery].some(
      (item, at) => at % 2 === 0 && OWN_ANNOTATIONS.has(textOf(item)),
    )
  ) {
    throw decodeError('An annotation is repeated.')
  }
  const application: Value[] = []
  for (const [key, bytes] of headers) {
    if (!RESERVED.has(key)) application.push(key, valueOfHeader(bytes, typeOf(key)))
  }
  return {
    header: fieldsOf('header'),
    delivery,
    annotations,
    properties: fieldsOf('properties'),
    application,
    body: bodyOf(value, headers.get(BODY)?.toString()),
    footer: mapOf(FOOTER),
  }
}

function typesIn(header: Buffer | null | undefined): (key: string) => unknown {
  const types = header ? parsedJson(header.toString()) : {}
  if (typeof types !== 'object' || types === null) throw decodeError('The types are not an object.')
  return (key) => (Object.hasOwn(types, key) ? Reflect.get(types, key) : undefined)
}

function bodyOf(value: Buffer | null, form: string | undefined): readonly BodySection[] {
  if (value === null) return [{ name: 'amqp-value', value }]
  if (form === undefined) return [{ name: 'data', value }]
  if (form !== 'encoded') return [{ name: 'amqp-value', value: valueOfHeader(value, form) }]
  const { body } = decodeMessage(value)
  if (body.length === 0) throw decodeError('The value has no body.')
  return body
}
