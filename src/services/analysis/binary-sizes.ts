/** What a string of decoded JSON stands for. */
type Kind = 'text' | 'base64' | 'converted'

const QUOTE = 0x22
/** A shorter text may be in any data by chance. */
const TELLING_BYTES = 4
/** The search for a longer text can take the product of both lengths. */
const SEARCHED_BYTES = 240
/** The size of a time or a date as a varint. */
const TIME_BYTES = 6

/** Estimates what values without fields take in Avro or Protobuf. */
export class BinarySizes {
  /** By field. Searching the data for each value would take the square of its size. */
  readonly #kinds = new Map<object, Kind>()

  /** `json` is a value that was decoded from `data`. */
  of(field: object, json: Buffer, data: Buffer): number {
    if (json[0] !== QUOTE) return numberBytes(json.toString()) ?? 1
    const text = json.subarray(1, -1)
    const kind = this.#kindOf(field, text, data)
    if (kind === 'text') return 1 + text.length
    if (kind === 'base64') return 1 + (text.length * 3) / 4
    const written = text.toString()
    // An integer of 64 bits or a decimal, the symbol of an enum, or a time.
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

/** As a varint or a double. Undefined if it is no number. */
function numberBytes(text: string): number | undefined {
  if (!/^-?[\d.]+(e[+-]?\d+)?$/i.test(text)) return undefined
  return text.includes('.') ? 8 : Math.min(10, Math.ceil(text.length / 2))
}
