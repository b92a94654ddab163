// The values of AMQP 1.0 (part 1 of its specification). Each keeps its type, since the SDKs for
// Java, .NET and Go check types exactly.
import { decodeError } from './amqp-error.ts'

/** A `Buffer` is a binary, and an array is a list. */
export type Value = null | boolean | string | Buffer | Value[] | Typed

export type Typed =
  | { readonly type: NumberType; readonly value: number }
  | { readonly type: WideType; readonly value: bigint }
  | { readonly type: 'symbol'; readonly value: string }
  | { readonly type: 'uuid'; readonly value: Buffer }
  /** The array holds keys and values alternately. */
  | { readonly type: 'map'; readonly value: Value[] }
  /** A decimal or an array, which is only passed on: `value` has its bytes. */
  | { readonly type: 'encoded'; readonly value: Buffer; readonly elements?: Value[] }
  | Described

export interface Described {
  readonly type: 'described'
  readonly descriptor: Value
  readonly value: Value
}

/** The code and the size of each type that fits in a number. A `char` is a code point. */
export const NUMBER_TYPES = {
  ubyte: { code: 0x50, bytes: 1, format: 'UInt8' },
  ushort: { code: 0x60, bytes: 2, format: 'UInt16BE' },
  uint: { code: 0x70, bytes: 4, format: 'UInt32BE' },
  byte: { code: 0x51, bytes: 1, format: 'Int8' },
  short: { code: 0x61, bytes: 2, format: 'Int16BE' },
  int: { code: 0x71, bytes: 4, format: 'Int32BE' },
  float: { code: 0x72, bytes: 4, format: 'FloatBE' },
  double: { code: 0x82, bytes: 8, format: 'DoubleBE' },
  char: { code: 0x73, bytes: 4, format: 'UInt32BE' },
} as const

export type NumberType = keyof typeof NUMBER_TYPES
export type WideType = 'ulong' | 'long' | 'timestamp'

/** The descriptors of the specification. Each is also known as the symbol `amqp:NAME:TYPE`. */
export const DESCRIPTORS = {
  open: 0x10,
  begin: 0x11,
  attach: 0x12,
  flow: 0x13,
  transfer: 0x14,
  disposition: 0x15,
  detach: 0x16,
  end: 0x17,
  close: 0x18,
  error: 0x1d,
  accepted: 0x24,
  rejected: 0x25,
  source: 0x28,
  target: 0x29,
  coordinator: 0x30,
  'sasl-mechanisms': 0x40,
  'sasl-init': 0x41,
  'sasl-outcome': 0x44,
  header: 0x70,
  'delivery-annotations': 0x71,
  'message-annotations': 0x72,
  properties: 0x73,
  'application-properties': 0x74,
  data: 0x75,
  'amqp-sequence': 0x76,
  'amqp-value': 0x77,
  footer: 0x78,
} as const

export type DescriptorName = keyof typeof DESCRIPTORS

const NAMES = new Map<number | string, DescriptorName>()
// `Object.keys` forgets the type of the keys.
for (const name of Object.keys(DESCRIPTORS) as DescriptorName[]) {
  NAMES.set(name, name).set(DESCRIPTORS[name], name)
}

export const symbol = (value: string): Typed => ({ type: 'symbol', value })
export const ubyte = (value: number): Typed => ({ type: 'ubyte', value })
export const ushort = (value: number): Typed => ({ type: 'ushort', value })
export const uint = (value: number): Typed => ({ type: 'uint', value })
export const int = (value: number): Typed => ({ type: 'int', value })
export const ulong = (value: number): Typed => ({ type: 'ulong', value: BigInt(value) })
export const long = (value: number): Typed => ({ type: 'long', value: BigInt(value) })
export const timestamp = (ms: number): Typed => ({ type: 'timestamp', value: BigInt(ms) })

export function describeValue(name: DescriptorName, value: Value): Described {
  return { type: 'described', descriptor: ulong(DESCRIPTORS[name]), value }
}

export function mapOf(
  entries: Readonly<Record<string, Value>>,
  keyOf: (name: string) => Value = String,
): Typed {
  const value = Object.entries(entries).flatMap(([name, each]) => [keyOf(name), each])
  return { type: 'map', value }
}

// The functions below read what a client has sent. A field that it has left out is undefined.

type Field = Value | undefined

export function asTyped(value: Field): Typed | undefined {
  return typeof value === 'object' && value !== null && 'type' in value ? value : undefined
}

export function descriptorNamed(code: number): DescriptorName | undefined {
  return NAMES.get(code)
}

/** Returns undefined for a descriptor that the specification does not have. */
export function nameOfDescriptor(descriptor: Value): DescriptorName | undefined {
  const found = asTyped(descriptor)
  if (found?.type === 'ulong') return NAMES.get(Number(found.value))
  if (found?.type !== 'symbol') return undefined
  const [domain, name = ''] = found.value.split(':', 2)
  return domain === 'amqp' ? NAMES.get(name) : undefined
}

/** Takes a described list apart. Any other value has no name and no fields. */
export function compositeOf(value: Field): [name: DescriptorName | undefined, fields: Value[]] {
  const found = asTyped(value)
  if (found?.type !== 'described' || !Array.isArray(found.value)) return [undefined, []]
  return [nameOfDescriptor(found.descriptor), found.value]
}

/** Returns the text of a string, symbol or binary. The SDK for Python mixes these types. */
export function textOf(value: Field): string | undefined {
  if (typeof value === 'string') return value
  if (Buffer.isBuffer(value)) return value.toString()
  const found = asTyped(value)
  return found?.type === 'symbol' ? found.value : undefined
}

/** Returns an unsigned number of up to 32 bits. Without `fallback`, the field is mandatory. */
export function countOf(value: Field, fallback?: number): number {
  const found = value === undefined || value === null ? fallback : asTyped(value)?.value
  if (typeof found === 'number' && found >>> 0 === found) return found
  throw decodeError('A field that must be an unsigned integer is missing or has another type.')
}

/** Returns the keys and values of a map alternately, in one array. */
export function itemsOf(map: Field): Value[] {
  if (map === undefined || map === null) return []
  const found = asTyped(map)
  if (found?.type === 'map') return found.value
  throw decodeError('A field that must be a map has another type.')
}

export function entryOf(map: Field, key: string): Field {
  const items = itemsOf(map)
  for (let at = 0; at < items.length; at += 2) if (textOf(items[at]) === key) return items[at + 1]
  return undefined
}

/** Reads a field that may have one symbol or several. */
export function symbolsOf(value: Field): string[] {
  const found = asTyped(value)
  const all = found?.type === 'encoded' ? (found.elements ?? []) : [value].flat()
  return all.flatMap((each) => textOf(each) ?? [])
}
