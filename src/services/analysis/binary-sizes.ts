/** How a string of decoded JSON is stored in the binary data: as text, as bytes, or otherwise. */
type Kind = 'text' | 'base64' | 'converted'

const QUOTE = 0x22
/** A shorter text may occur in any binary data by chance, so finding it there proves nothing. */
const TELLING_BYTES = 4
/** Only this much of a text is searched for, since a search can take quadratic time. */
const SEARCHED_BYTES = 240
/** The size of a time or a date as a varint. */
const TIME_BYTES = 6

/** Estimates how many bytes scalar values take in Avro or Protobuf. */
export class BinarySizes {
  /** The kind of each field is cached, since searching the data for each value is quadratic. */
  readonly #kinds = new Map<object, Kind>()

  /** Estimates the encoded size of `json`, a value of `field` that was decoded from `data`. */
  of(field: object, json: Buffer, data: Buffer): number {
    if (json[0] !== QUOTE) return numberBytes(json.toString()) ?? 1
    const text = json.subarray(1, -1)
    const kind = this.#kindOf(field, text, data)
    if (kind === 'text') return 1 + text.length
    if (kind === 'base64') return 1 + (text.length * 3) / 4
    const written = text.toString()
    // The string stands for a 64-bit integer or a decimal, the symbol of an enum, or a time.
    return numberBytes(written) ?? (/^\w*$/.test(written) ? 1 : TIME_BYTES)
  }

  #kindOf(field: object, text: Buffer, data: Buffer): Kind {
    const known = this.#kinds.get(field)
    if (known !== undefined) return known
    if (text.length < TELLING_BYTES || text.includes('\\')) return 'text'
    const start = text.subarray(0, SEARCHED_BYTES)
    const isBase64 = () => data.includes(Buffer.from(start.toString(), 'base64'))
    const kind = data.includes(start) ? 'text' : isBase64() ? 'base64' : 'converted'
    this.#kinds.set(field, kind)
    return kind
  }
}

/** Estimates the size of a number as a varint or a double. Undefined if the text is no number. */
function numberBytes(text: string): number | undefined {
  if (!/^-?[\d.]+(e[+-]?\d+)?$/i.test(text)) return undefined
  return text.includes('.') ? 8 : Math.min(10, Math.ceil(text.length / 2))
}
