// The headers that keep what an event has beside its body and key. Values are text where they can
// be, so that the clients of other protocols can read them.
import { isUtf8 } from 'node:buffer'
import { decodeError } from '../amqp/amqp-error.ts'
import { decode } from '../amqp/decoder.ts'
import { encode } from '../amqp/encoder.ts'
import { asTyped, symbol, type Value } from '../amqp/values.ts'

/** This header holds a JSON object with the AMQP type of each header that is not a string. */
export const TYPES = 'amqp.types'
/** This header says how the record's value encodes a body that is not one data section. */
export const BODY = 'amqp.body'
/** These three headers hold maps in AMQP's encoding. */
export const ANNOTATIONS = 'amqp.annotations'
export const DELIVERY_ANNOTATIONS = 'amqp.delivery-annotations'
export const FOOTER = 'amqp.footer'

export const PARTITION_KEY = 'x-opt-partition-key'
/** The annotations that the gateway adds. Those that a sender gives are not stored. */
export const OWN_ANNOTATIONS: ReadonlySet<string | undefined> = new Set([
  PARTITION_KEY,
  'x-opt-sequence-number',
  'x-opt-offset',
  'x-opt-enqueued-time',
  'last_enqueued_sequence_number',
  'last_enqueued_offset',
  'last_enqueued_time_utc',
  'runtime_info_retrieval_time_utc',
])

/** The header and the type for each field of two AMQP sections, in the order of the fields. */
export const FIELDS = {
  header: [
    ['amqp.durable', 'boolean'],
    ['amqp.priority', 'ubyte'],
    ['amqp.ttl', 'uint'],
    ['amqp.first-acquirer', 'boolean'],
    ['amqp.delivery-count', 'uint'],
  ],
  properties: [
    ['amqp.message-id', 'id'],
    ['amqp.user-id', 'binary'],
    ['amqp.to', 'string'],
    ['amqp.subject', 'string'],
    ['amqp.reply-to', 'string'],
    ['amqp.correlation-id', 'id'],
    ['amqp.content-type', 'symbol'],
    ['amqp.content-encoding', 'symbol'],
    ['amqp.absolute-expiry-time', 'timestamp'],
    ['amqp.creation-time', 'timestamp'],
    ['amqp.group-id', 'string'],
    ['amqp.group-sequence', 'uint'],
    ['amqp.reply-to-group-id', 'string'],
  ],
} as const

export const ID_TYPES: ReadonlySet<unknown> = new Set(['string', 'ulong', 'uuid', 'binary'])

/** The headers that are not application properties. */
export const RESERVED: ReadonlySet<string> = new Set([
  TYPES,
  BODY,
  ANNOTATIONS,
  DELIVERY_ANNOTATIONS,
  FOOTER,
  ...[...FIELDS.header, ...FIELDS.properties].map(([name]) => name),
])

/** The width of each integer type in bits. A negative width marks a signed type. */
const BITS = {
  ubyte: 8,
  ushort: 16,
  uint: 32,
  ulong: 64,
  byte: -8,
  short: -16,
  int: -32,
  long: -64,
  timestamp: -64,
} as const

const UUID = /^([\da-f]{8})-?([\da-f]{4})-?([\da-f]{4})-?([\da-f]{4})-?([\da-f]{12})$/

/** Returns the bytes of a header, and the type with which `valueOfHeader` reads them. */
export function headerOf(value: Exclude<Value, null>): [bytes: Buffer, type: string] {
  if (typeof value !== 'object') return [Buffer.from(String(value)), typeof value]
  if (Buffer.isBuffer(value)) return [value, 'binary']
  const found = asTyped(value)
  if (found?.type === 'uuid') {
    return [Buffer.from(found.value.toString('hex').replace(UUID, '$1-$2-$3-$4-$5')), 'uuid']
  }
  if (!found || found.type === 'described' || found.type === 'char') return encoded(value)
  if (typeof found.value === 'object') return encoded(value)
  return [Buffer.from(Object.is(found.value, -0) ? '-0' : String(found.value)), found.type]
}

function encoded(value: Value): [Buffer, string] {
  return [encode(value), 'encoded']
}

/** Decodes a header. Without a type, UTF-8 is a string and all else a binary. May throw. */
export function valueOfHeader(bytes: Buffer | null, type: unknown): Value {
  if (bytes === null || type === 'binary') return bytes
  if (type === 'encoded') return decode(bytes)
  const text = isUtf8(bytes) ? bytes.toString() : undefined
  if (type === undefined) return text ?? bytes
  const value = text === undefined ? undefined : parse(text, type)
  if (value !== undefined) return value
  throw decodeError('A field of the message does not have the type that AMQP gives it.')
}

function parse(text: string, type: unknown): Value | undefined {
  if (type === 'string') return text
  if (type === 'symbol') return symbol(text)
  if (type === 'boolean') return text === 'true' || (text === 'false' ? false : undefined)
  if (type === 'uuid' && UUID.test(text)) {
    return { type, value: Buffer.from(text.replaceAll('-', ''), 'hex') }
  }
  if (type === 'float' || type === 'double') {
    const value = Number(text)
    return String(value) === text || text === '-0' ? { type, value } : undefined
  }
  return isIntegerType(type) ? parseInteger(text, type) : undefined
}

function isIntegerType(type: unknown): type is keyof typeof BITS {
  return typeof type === 'string' && Object.hasOwn(BITS, type)
}

function parseInteger(text: string, type: keyof typeof BITS): Value | undefined {
  if (!/^-?\d{1,20}$/.test(text)) return undefined
  const [value, bits] = [BigInt(text), BITS[type]]
  const cut = bits < 0 ? BigInt.asIntN(-bits, value) : BigInt.asUintN(bits, value)
  if (cut !== value) return undefined
  if (type === 'ulong' || type === 'long' || type === 'timestamp') return { type, value }
  return { type, value: Number(value) }
}
