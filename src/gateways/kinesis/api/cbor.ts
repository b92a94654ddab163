import {
  type DecodeOptions,
  decode,
  type EncodeOptions,
  encode,
  Tagged,
  type Token,
  Tokenizer,
  Type,
} from 'cborg'
import { MAX_NESTED } from '../../../base/json/json.ts'
import { MAX_HASHED_LENGTH, MAX_LONG_NAMES, TOO_MANY_LONG_NAMES } from '../../../base/long-names.ts'
import { CBOR_TYPE, type Encoding, MAX_VALUES } from './encoding.ts'
import { KinesisError, serializationError } from './errors.ts'

const TIME_TAG = 1
/** The library's defaults are repeated here, because it does not apply them to our tokenizer. */
const DECODING: DecodeOptions = {
  allowIndefinite: true,
  allowUndefined: true,
  allowBigInt: true,
  tags: { [TIME_TAG]: (content) => content() },
}
const ENCODING: EncodeOptions = { ignoreUndefinedProperties: true, mapSorter: () => 0 }

/** CBOR as the Java SDK uses it: times are in milliseconds, although the standard has seconds. */
export const CBOR_ENCODING: Encoding = {
  contentType: CBOR_TYPE,
  decode(body) {
    try {
      return decode(body, { tokenizer: new LimitedTokenizer(body), ...DECODING })
    } catch (error) {
      if (error instanceof KinesisError) throw error
      throw serializationError('The body is not valid CBOR.')
    }
  },
  encode(value) {
    const { buffer, byteOffset, length } = encode(value, ENCODING)
    return Buffer.from(buffer, byteOffset, length)
  },
  time: (ms) => new Tagged(TIME_TAG, ms),
  msOf: (time) => Math.round(time),
}

/** Applies the same limits as for JSON while CBOR is decoded. Names and tags count as values. */
class LimitedTokenizer extends Tokenizer {
  #values = 0
  #longNames = 0
  /** For each open list, map and tag, how many items it still has. */
  readonly #open: { left: number; readonly isMap: boolean; isAtName: boolean }[] = []

  constructor(body: Buffer) {
    // The slices of a plain array are copies, and do not keep the body in memory.
    super(new Uint8Array(body.buffer, body.byteOffset, body.length), DECODING)
  }

  override next(): Token {
    const token = super.next()
    const { type, value } = token
    const open = this.#open
    while (open.at(-1)?.left === 0) open.pop()
    const outer = open.at(-1)
    if (outer !== undefined) {
      outer.isAtName = outer.isMap && !outer.isAtName
      outer.left = type === Type.break ? 0 : outer.left - 1
      if (outer.isAtName && type === Type.string && value.length > MAX_HASHED_LENGTH) {
        if (++this.#longNames > MAX_LONG_NAMES) refuse(`has ${TOO_MANY_LONG_NAMES}`)
      }
    }
    if (++this.#values > MAX_VALUES) refuse(`has more than ${MAX_VALUES} values`)
    if (type.terminal) return token
    const isMap = type === Type.map
    const left = type === Type.tag ? 1 : Number(value) * (isMap ? 2 : 1)
    if (open.push({ left, isMap, isAtName: false }) > MAX_NESTED) {
      refuse(`is nested more than ${MAX_NESTED} deep`)
    }
    return token
  }
}

function refuse(reason: string): never {
  throw serializationError(`The body ${reason}.`)
}
