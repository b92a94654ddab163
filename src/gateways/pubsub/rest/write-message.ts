import type { Field, Fields, MessageType } from '../messages/types.ts'
import { durationText, timestampText } from './json-forms.ts'

/** Returns proto3's JSON of a message, which leaves out what has its default. */
export function writeMessage(type: MessageType, message: Fields, numbersEnums: boolean): unknown {
  if (type.name === 'Duration') return durationText(message)
  if (type.name === 'Timestamp') return timestampText(message)
  const json: Record<string, unknown> = {}
  for (const field of type.fields) {
    const value = message[field.name]
    if (field.kind === 'unserved' || value === type.defaults[field.name] || isEmpty(value)) continue
    json[field.name] = Array.isArray(value)
      ? value.map((item) => writeValue(field, item, numbersEnums))
      : writeValue(field, value, numbersEnums)
  }
  return json
}

function isEmpty(value: unknown): boolean {
  if (value instanceof Map) return value.size === 0
  if (Array.isArray(value) || Buffer.isBuffer(value)) return value.length === 0
  return value === undefined
}

function writeValue(field: Field, value: unknown, numbersEnums: boolean): unknown {
  // The type `Draft` guarantees that this value is a message.
  if (field.kind === 'message') return writeMessage(field.of, value as Fields, numbersEnums)
  if (field.kind === 'enum' && numbersEnums && typeof value === 'string') {
    return field.of.indexOf(value)
  }
  if (value instanceof Map) return Object.fromEntries(value)
  if (Buffer.isBuffer(value)) return value.toString('base64')
  return field.kind === 'int64' ? String(value) : value
}
