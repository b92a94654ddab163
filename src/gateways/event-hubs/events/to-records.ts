import type { TimeBudget } from '../../../env/time-budget.ts'
import type { RecordToBuild } from '../../../records/build.ts'
import { AmqpError, decodeError, notServed } from '../amqp/amqp-error.ts'
import { Encoder, encode } from '../amqp/encoder.ts'
import { decodeMessage, fieldsOf, type Message } from '../amqp/message.ts'
import { entryOf, itemsOf, textOf, type Value } from '../amqp/values.ts'
import {
  ANNOTATIONS,
  BODY,
  DELIVERY_ANNOTATIONS,
  FIELDS,
  FOOTER,
  headerOf,
  ID_TYPES,
  OWN_ANNOTATIONS,
  PARTITION_KEY,
  RESERVED,
  TYPES,
  valueOfHeader,
} from './headers.ts'

/** In this format of Azure, each data section of a message is a whole event. */
export const BATCH_FORMAT = 0x80013700
const MAX_PROPERTIES = 10_000

export interface Batch {
  /** The partition key of the whole message. */
  readonly key: Buffer | null
  readonly records: readonly RecordToBuild[]
}

/** Turns a message into one record, or into those of its batch. Rejects with `AmqpError`. */
export async function recordsOf(bytes: Buffer, format: number, budget: TimeBudget): Promise<Batch> {
  if (format !== 0 && format !== BATCH_FORMAT) throw notServed(`The message format ${format}`)
  const message = decodeMessage(bytes)
  const key = keyOf(message)
  if (format === 0) return { key, records: [recordOf(message, key)] }
  const records: RecordToBuild[] = []
  let sharedKey = key
  for (const { name, value } of message.body) {
    if (name !== 'data' || !Buffer.isBuffer(value)) {
      throw decodeError('A batch has a section that is not an event.')
    }
    const event = decodeMessage(value)
    const ownKey = keyOf(event)
    // Java's buffered producer mixes keys, and gives a batch the annotations of its first event.
    if (ownKey !== null && records.length === 0) sharedKey = null
    records.push(recordOf(event, ownKey ?? sharedKey))
    if (budget.isOver()) await budget.pause()
  }
  return { key, records }
}

function keyOf(message: Message): Buffer | null {
  const key = entryOf(message['message-annotations'], PARTITION_KEY) ?? null
  if (key === null || Buffer.isBuffer(key)) return key
  const text = textOf(key)
  if (text !== undefined) return Buffer.from(text)
  throw new AmqpError('com.microsoft:argument-error', 'A partition key must be a string.')
}

function recordOf(message: Message, key: Buffer | null): RecordToBuild {
  const headers = new Headers()
  headers.addProperties(itemsOf(message['application-properties']))
  headers.addFields('header', fieldsOf(message.header))
  headers.addFields('properties', fieldsOf(message.properties))
  headers.addMap(ANNOTATIONS, withoutOwn(message['message-annotations']))
  // AMQP means delivery annotations for one hop, but Azure passes them on.
  headers.addMap(DELIVERY_ANNOTATIONS, withoutOwn(message['delivery-annotations']))
  headers.addMap(FOOTER, itemsOf(message.footer))
  const [value, form] = bodyOf(message)
  if (form !== undefined) headers.add(BODY, form)
  return { key, value, headers: headers.all() }
}

function withoutOwn(annotations: Value): Value[] {
  const items = itemsOf(annotations)
  return items.filter((_, at) => !OWN_ANNOTATIONS.has(textOf(items[at - (at % 2)])))
}

function bodyOf({ body }: Message): [value: Buffer | null, form?: string] {
  const [first] = body
  if (first === undefined) return [null]
  if (body.length === 1) {
    const { name, value } = first
    if (value === null) return [null]
    if (Buffer.isBuffer(value)) return name === 'data' ? [value] : [value, 'binary']
    if (typeof value === 'string') return [Buffer.from(value), 'string']
  }
  const sections = new Encoder()
  for (const { name, value } of body) sections.descriptor(name).value(value)
  return [sections.take(), 'encoded']
}

class Headers {
  readonly #headers: { readonly key: string; readonly value: Buffer | null }[] = []
  #types = ''

  /** Adds a header, and returns the AMQP type of its value. */
  add(key: string, given: Value): string {
    const [value, type] = given === null ? [null, 'string'] : headerOf(given)
    this.#headers.push({ key, value })
    if (type !== 'string') this.#types += `,${JSON.stringify(key)}:"${type}"`
    return type
  }

  addProperties(items: readonly Value[]): void {
    if (items.length > 2 * MAX_PROPERTIES) {
      throw new AmqpError('amqp:not-allowed', `An event has at most ${MAX_PROPERTIES} properties.`)
    }
    for (let at = 0; at < items.length; at += 2) {
      const name = textOf(items[at])
      if (name === undefined) throw decodeError('The name of a property must be a string.')
      if (RESERVED.has(name)) {
        throw new AmqpError('amqp:not-allowed', `The name ${name} is reserved for a header.`)
      }
      this.add(name, items[at + 1] ?? null)
    }
  }

  addFields(section: keyof typeof FIELDS, fields: readonly Value[]): void {
    if (fields.length === 0) return
    for (const [index, [key, type]] of FIELDS[section].entries()) {
      const field = fields[index] ?? null
      if (field === null) continue
      if (type === 'id') {
        if (ID_TYPES.has(this.add(key, field))) continue
        throw decodeError('An id must be a string, a ulong, a uuid or a binary.')
      }
      const [value, given] = headerOf(field)
      // This throws for a value that could not be delivered in the type of its field.
      if (given !== type) valueOfHeader(value, type)
      this.#headers.push({ key, value })
    }
  }

  addMap(key: string, items: Value[]): void {
    if (items.length > 0) this.#headers.push({ key, value: encode({ type: 'map', value: items }) })
  }

  all(): NonNullable<RecordToBuild['headers']> {
    if (this.#types !== '') this.add(TYPES, `{${this.#types.slice(1)}}`)
    return this.#headers
  }
}
