import { JsonLimitError, parseJson } from '../../../base/json/json.ts'
import { serializationError } from './errors.ts'

/** The most values in a request body. A put with 500 records has a tenth as many. */
export const MAX_VALUES = 20_000

/** JSON or CBOR. A response has the encoding of its request. */
export interface Encoding {
  readonly contentType: string
  decode(body: Buffer): unknown
  /** Encodes a response, and leaves out members that are undefined. */
  encode(value: object): string | Buffer
  /** Returns what stands for a time in a response. */
  time(ms: number): number | object
  /** Returns the milliseconds of a time in a request. */
  msOf(time: number): number
}

export const JSON_ENCODING: Encoding = {
  contentType: 'application/x-amz-json-1.1',
  decode(body) {
    try {
      return parseJson(body.toString(), MAX_VALUES)
    } catch (error) {
      if (error instanceof JsonLimitError) throw serializationError(`The body ${error.message}.`)
      throw serializationError('The body is not valid JSON.')
    }
  },
  encode: (value) => JSON.stringify(value),
  time: (ms) => ms / 1_000,
  msOf: (time) => Math.round(time * 1_000),
}

export const CBOR_TYPE = 'application/x-amz-cbor-1.1'
