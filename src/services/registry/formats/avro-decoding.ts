import { MAX_NESTED } from '../json.ts'
import type { AvroType } from './avro-types.ts'

/**
 * More items come only from damaged data: those of type null take no bytes, so that their number
 * could be anything.
 */
const MAX_ITEMS = 1_000_000

/**
 * Converts data in Avro's binary encoding to JSON. Longs and decimals keep all digits. Unlike in
 * Avro's own JSON encoding, the value of a union does not name its type. Throws `RangeError` if the
 * data does not fit the type.
 */
export function avroToJson(type: AvroType, bytes: Buffer): string {
  const decoding = new Decoding(bytes)
  const text = decoding.value(type)
  if (decoding.rest > 0) throw new RangeError(`${decoding.rest} bytes are left over`)
  return text
}

class Decoding {
  readonly #bytes: Buffer
  #at = 0
  #depth = 0
  #items = 0

  constructor(bytes: Buffer) {
    this.#bytes = bytes
  }

  get rest(): number {
    return this.#bytes.length - this.#at
  }

  value(type: AvroType): string {
    switch (type.kind) {
      case 'null':
        return 'null'
      case 'boolean':
        return String(this.#take(1)[0] === 1)
      case 'int':
      case 'long':
        return String(this.#long())
      case 'float':
        return numberText(this.#take(4).readFloatLE())
      case 'double':
        return numberText(this.#take(8).readDoubleLE())
      case 'bytes':
        return binaryText(this.#sized(), type.properties)
      case 'fixed':
        return binaryText(this.#take(type.sizeBytes), type.properties)
      case 'string':
        return JSON.stringify(this.#sized().toString('utf8'))
      case 'enum':
        return JSON.stringify(chosen(type.symbols, this.#long()))
      case 'union':
        return this.value(chosen(type.branches, this.#long()))
      case 'array':
        return `[${this.#blocks(() => this.value(type.items))}]`
      case 'map':
        return `{${this.#blocks(() => `${this.value(KEY)}:${this.value(type.values)}`)}}`
      case 'record':
        return `{${this.#inside(() =>
          type.fields.map((field) => `${JSON.stringify(field.name)}:${this.value(field.type)}`),
        )}}`
    }
  }

  /**
   * Items come in blocks, the last of which is empty. A negative count is followed by the size of
   * the block.
   */
  #blocks(item: () => string): string {
    return this.#inside(() => {
      const items: string[] = []
      for (let count = this.#long(); count !== 0n; count = this.#long()) {
        if (count < 0n) this.#long()
        for (let left = count < 0n ? -count : count; left > 0n; left--) {
          if (++this.#items > MAX_ITEMS) throw new RangeError(`more than ${MAX_ITEMS} items`)
          items.push(item())
        }
      }
      return items
    })
  }

  #inside(read: () => readonly string[]): string {
    if (++this.#depth > MAX_NESTED) throw new RangeError(`nested more than ${MAX_NESTED} deep`)
    const items = read()
    this.#depth--
    return items.join()
  }

  /** Variable length, least significant bits first, with the sign in the last bit. */
  #long(): bigint {
    let bits = 0n
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.#take(1)[0] ?? 0
      bits |= BigInt(byte & 0x7f) << shift
      if (byte < 0x80) return BigInt.asIntN(64, (bits >> 1n) ^ -(bits & 1n))
    }
    throw new RangeError('a number has more than 10 bytes')
  }

  #sized(): Buffer {
    return this.#take(Number(this.#long()))
  }

  #take(length: number): Buffer {
    if (length < 0 || length > this.rest) throw new RangeError('the data ends too early')
    this.#at += length
    return this.#bytes.subarray(this.#at - length, this.#at)
  }
}

const KEY: AvroType = { kind: 'string', properties: [] }

function chosen<Each>(list: readonly Each[], index: bigint): Each {
  const found = list[Number(index)]
  if (found === undefined) throw new RangeError(`there is no choice ${index}`)
  return found
}

/** JSON has no NaN and no infinity. */
function numberText(value: number): string {
  return Number.isFinite(value) ? String(value) : JSON.stringify(String(value))
}

/**
 * A decimal number, or else a text with one character for each byte, as in Avro's JSON encoding.
 */
function binaryText(bytes: Buffer, properties: readonly (readonly [string, unknown])[]): string {
  const facts = new Map(properties)
  if (facts.get('logicalType') !== 'decimal') return JSON.stringify(bytes.toString('latin1'))
  const unscaled = BigInt.asIntN(bytes.length * 8, BigInt(`0x0${bytes.toString('hex')}`))
  const scale = Number(facts.get('scale') ?? 0)
  if (scale === 0) return String(unscaled)
  const digits = String(unscaled < 0n ? -unscaled : unscaled).padStart(scale + 1, '0')
  return `${unscaled < 0n ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}`
}
