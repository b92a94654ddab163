import { isUtf8 } from 'node:buffer'
import { errorText } from '../../../base/error-text.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { keyAsJson } from '../../../services/input/key-field.ts'
import { EncodingError, RecordEncoder } from '../../../services/schemas/record-encoder.ts'
import { ToolFailure } from '../tool-failure.ts'
import type { InputRecord } from './input-records.ts'

export interface SchemaChoice {
  /** The subject of the schema, or undefined to leave the bytes as they are. */
  readonly subject: string | undefined
  readonly messageName: string | undefined
}

/**
 * Returns a function that encodes a record's key and value with their schemas, and leaves null as
 * it is. This function and the returned one throw `ToolFailure`.
 */
export async function schemaEncoding(
  client: KafkaClient,
  ofKey: SchemaChoice,
  ofValue: SchemaChoice,
): Promise<(record: InputRecord) => InputRecord> {
  const keys = await encoderOf(client, ofKey, 'key')
  const values = await encoderOf(client, ofValue, 'value')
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

async function encoderOf(
  client: KafkaClient,
  { subject, messageName }: SchemaChoice,
  part: string,
): Promise<Encode | undefined> {
  if (subject === undefined) return undefined
  const encoder = await RecordEncoder.of(client, subject, messageName).catch((error: unknown) => {
    throw error instanceof EncodingError ? new ToolFailure(error.message) : error
  })
  return (bytes, line, toJson) => {
    try {
      if (!isUtf8(bytes)) throw new EncodingError('it is not text in the encoding UTF-8')
      return encoder.fromJson(toJson(bytes.toString()))
    } catch (error) {
      if (!(error instanceof EncodingError)) throw error
      const cause = errorText(error)
      throw new ToolFailure(`the ${part} in line ${line} does not fit ${subject}: ${cause}`)
    }
  }
}
