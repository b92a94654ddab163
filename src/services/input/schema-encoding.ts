import { isUtf8 } from 'node:buffer'
import { errorText } from '../../base/error-text.ts'
import { EncodingError, type RecordEncoder } from '../schemas/record-encoder.ts'
import { UnreadableInput } from './input-error.ts'
import type { InputRecord } from './input-records.ts'
import { keyAsJson } from './key-field.ts'

/** Returns the encoder for a subject. Rejects with `EncodingError`. */
export type EncoderOf = (subject: string, messageName?: string) => Promise<RecordEncoder>

export interface SchemaChoice {
  /** The subject of the schema, or undefined to leave the bytes as they are. */
  readonly subject: string | undefined
  readonly messageName: string | undefined
}

/**
 * Returns a function that encodes a record's key and value with their schemas, and leaves null as
 * it is. This function and the returned one throw `UnreadableInput`.
 */
export async function schemaEncoding(
  encoderOf: EncoderOf,
  ofKey: SchemaChoice,
  ofValue: SchemaChoice,
): Promise<(record: InputRecord) => InputRecord> {
  const keys = await encodingOf(encoderOf, ofKey, 'key')
  const values = await encodingOf(encoderOf, ofValue, 'value')
  return (record) => {
    const { key, keyJson, value, line } = record
    return {
      ...record,
      key: key && keys ? keys(key, line, (text) => keyJson ?? keyAsJson(text)) : key,
      value: value && values ? values(value, line, (text) => text) : value,
    }
  }
}

type Encode = (bytes: Buffer, line: number, toJson: (text: string) => string) => Buffer

async function encodingOf(
  encoderOf: EncoderOf,
  { subject, messageName }: SchemaChoice,
  part: string,
): Promise<Encode | undefined> {
  if (subject === undefined) return undefined
  const encoder = await encoderOf(subject, messageName).catch((error: unknown) => {
    throw error instanceof EncodingError ? new UnreadableInput(error.message) : error
  })
  return (bytes, line, toJson) => {
    try {
      if (!isUtf8(bytes)) throw new EncodingError('it is not text in the encoding UTF-8')
      return encoder.fromJson(toJson(bytes.toString()))
    } catch (error) {
      if (!(error instanceof EncodingError)) throw error
      const cause = errorText(error)
      throw new UnreadableInput(`the ${part} in line ${line} does not fit ${subject}: ${cause}`)
    }
  }
}
