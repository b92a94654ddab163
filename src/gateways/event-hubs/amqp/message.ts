import { decodeError } from './amqp-error.ts'
import { Decoder } from './decoder.ts'
import type { Value } from './values.ts'

export interface BodySection {
  readonly name: 'data' | 'amqp-sequence' | 'amqp-value'
  readonly value: Value
}

export interface Message {
  header: Value
  'delivery-annotations': Value
  'message-annotations': Value
  properties: Value
  'application-properties': Value
  readonly body: BodySection[]
  footer: Value
}

export function decodeMessage(bytes: Buffer): Message {
  const message: Message = {
    header: null,
    'delivery-annotations': null,
    'message-annotations': null,
    properties: null,
    'application-properties': null,
    body: [],
    footer: null,
  }
  const decoder = new Decoder(bytes)
  while (!decoder.isAtEnd) {
    const name = decoder.descriptor()
    switch (name) {
      case 'data':
      case 'amqp-sequence':
      case 'amqp-value':
        message.body.push(bodySection(name, decoder.value()))
        break
      case 'header':
      case 'delivery-annotations':
      case 'message-annotations':
      case 'properties':
      case 'application-properties':
      case 'footer':
        if (message[name] !== null) throw decodeError(`A message has the section ${name} twice.`)
        message[name] = decoder.value()
        break
      default:
        throw decodeError('A message has something that is not a section.')
    }
  }
  return message
}

function bodySection(name: BodySection['name'], value: Value): BodySection {
  const fits = name === 'data' ? Buffer.isBuffer(value) : Array.isArray(value)
  if (fits || value === null || name === 'amqp-value') return { name, value }
  throw decodeError(`The section ${name} of a message has the wrong type.`)
}

/** Returns the fields of the section `header` or `properties`. */
export function fieldsOf(section: Value): Value[] {
  if (section === null || Array.isArray(section)) return section ?? []
  throw decodeError('A section that must be a list has another type.')
}
