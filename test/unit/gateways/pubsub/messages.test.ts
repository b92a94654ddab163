import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import protobuf from 'protobufjs'
import { describe, expect, it } from 'vitest'
import { decode, MAX_FIELDS } from '../../../../src/gateways/pubsub/messages/decode.ts'
import { MESSAGES } from '../../../../src/gateways/pubsub/messages/definitions.ts'
import { encode, encodeFields } from '../../../../src/gateways/pubsub/messages/encode.ts'
import {
  type Field,
  type MessageName,
  type MessageType,
  typeOf,
} from '../../../../src/gateways/pubsub/messages/types.ts'
import { REFUSED, SIGNATURES } from '../../../../src/gateways/pubsub/methods.ts'
import { StatusError } from '../../../../src/gateways/pubsub/status.ts'
import { root } from '../../../repository/sources.ts'

const read = (path: string) => readFileSync(join(root, path), 'utf8')
const descriptor = protobuf.Root.fromJSON(
  JSON.parse(read('node_modules/@google-cloud/pubsub/build/protos/protos.json')),
)
const theirMethods = ['Publisher', 'Subscriber', 'SchemaService'].flatMap(
  (name) => descriptor.lookupService(`google.pubsub.v1.${name}`).methodsArray,
)

/** Our type and theirs, for each request and response. */
const pairs = Object.entries(SIGNATURES).flatMap(([name, [, request, response]]) => {
  const method = theirMethods.find((each) => each.name === name)!
  method.resolve()
  return [
    [typeOf(request), method.resolvedRequestType!],
    [typeOf(response), method.resolvedResponseType!],
  ] as const
})

function ourShape({ name, fields }: MessageType): unknown {
  const shapeOf = (field: Field) => {
    if (field.kind === 'unserved') return [field.number]
    const type = field.kind === 'message' ? ourShape(field.of) : (field.of ?? field.kind)
    return [field.number, type, field.isRepeated, field.oneof]
  }
  return [name, Object.fromEntries(fields.map((field) => [field.name, shapeOf(field)]))]
}

function theirShape({ name, fieldsArray }: protobuf.Type): unknown {
  const shapeOf = (field: protobuf.Field) => {
    const { id, resolvedType: of, repeated, partOf, map, type } = field.resolve()
    if (/^(ingestion|bigquery|bigtable|cloudStorage|analytics|messageTrans)/.test(field.name))
      return [id]
    if (of instanceof protobuf.Type) return [id, theirShape(of), repeated, partOf?.name]
    const symbols = of && Object.values(of.valuesById)
    return [id, map ? 'map' : (symbols ?? type), repeated, partOf?.name]
  }
  return [name, Object.fromEntries(fieldsArray.map((field) => [field.name, shapeOf(field)]))]
}

/** Has every field, or of a oneof the last. `asMap` is for the forms of the two codecs. */
function filled(
  { fields }: MessageType,
  asMap: (entries: [string, string][]) => unknown,
): Record<string, unknown> {
  const valueFor = (field: Field): unknown => {
    if (field.kind === 'message') return filled(field.of, asMap)
    if (field.kind === 'enum') return field.of.at(-1)
    if (field.kind === 'map')
      return asMap([
        ['k', 'ü'.repeat(70)],
        ['empty', ''],
      ])
    const values = { string: 'é😀', bytes: Buffer.alloc(300, 7), bool: true, int32: -5 }
    return field.kind === 'int64' ? -(2 ** 40) - 3 : field.kind !== 'unserved' && values[field.kind]
  }
  const isSet = (field: Field) =>
    field.kind !== 'unserved' &&
    (field.oneof === undefined || fields.findLast(({ oneof }) => oneof === field.oneof) === field)
  return Object.fromEntries(
    fields.filter(isSet).map((field) => {
      const value = valueFor(field)
      return [field.name, field.isRepeated ? [value, value] : value]
    }),
  )
}

describe('the messages of Pub/Sub', () => {
  it('are those of the descriptor in the Node client', () => {
    const ours = Object.entries(SIGNATURES).map(([name, [service]]) => `.${service}.${name}`)
    expect(ours.sort()).toEqual(theirMethods.map(({ fullName }) => fullName).sort())
    for (const [our, their] of pairs) expect(ourShape(our)).toEqual(theirShape(their))
  })

  it('are read and written as protobufjs does it', () => {
    for (const [our, their] of pairs) {
      const message = filled(our, (entries) => new Map(entries))
      const theirMessage = their.fromObject(filled(our, Object.fromEntries))
      expect(decode(our.name, Buffer.from(their.encode(theirMessage).finish()))).toMatchObject(
        message,
      )
      expect(their.decode(encodeFields(our, message)).toJSON()).toEqual(theirMessage.toJSON())
    }
  })

  it('skip unknown fields, and see whether a refused feature has content', () => {
    const unknown = Buffer.from('f80101f9010000000000000000fa01016afd0100000000', 'hex')
    const bytes = Buffer.concat([unknown, encode('Subscription', { name: 'n' })])
    const having = (hex: string) =>
      decode('Subscription', Buffer.concat([bytes, Buffer.from(hex, 'hex')]))
    expect(having('920100')).toMatchObject({ name: 'n', bigqueryConfig: false })
    expect(having('9201030a0174')).toMatchObject({ bigqueryConfig: true })
  })

  it('are refused if they are cut off, not UTF-8, or have too many fields', () => {
    const message = { data: Buffer.from('data'), attributes: new Map([['a', 'b']]) }
    const whole = encode('PublishRequest', { messages: [message] })
    for (let length = 1; length < whole.length; length++) {
      expect(() => decode('PublishRequest', whole.subarray(0, length))).toThrow(StatusError)
    }
    expect(() => decode('Topic', Buffer.from('0a01ff', 'hex'))).toThrow('not UTF-8')
    expect(decode('Topic', encode('Topic', { name: '\ufffd' })).name).toBe('\ufffd')
    const many = Buffer.alloc(2 * (MAX_FIELDS + 1), '1200', 'hex')
    expect(() => decode('AcknowledgeRequest', many)).toThrow('at most')
  })

  it('are refused with many keys that are too long to be hashed', () => {
    const withKeys = (length: number) => {
      const attributes = new Map(Array.from({ length }, (_, at) => [`${at}`.padStart(16_384), '']))
      return decode('PublishRequest', encode('PublishRequest', { messages: [{ attributes }] }))
    }
    expect(withKeys(16).messages[0]?.attributes.size).toBe(16)
    expect(() => withKeys(17)).toThrow('more than 16 names')
  })

  it('have no type that contains itself, which would need a limit on depth', () => {
    const depthOf = ({ fields }: MessageType): number =>
      1 + Math.max(0, ...fields.map((field) => (field.kind === 'message' ? depthOf(field.of) : 0)))
    const depths = Object.keys(MESSAGES).map((name) => depthOf(typeOf(name as MessageName)))
    expect(Math.max(...depths)).toBeLessThan(10)
  })
})

describe('the guide to Pub/Sub', () => {
  it('lists each method as served or refused', () => {
    const table = read('docs/guides/pubsub.md').split('\n## Methods\n')[1]?.split('\n## ')[0] ?? ''
    const listed = (state: string) =>
      [...table.matchAll(/^\| (.*?) \| (served|refused) \|/gm)]
        .flatMap(([, names = '', is]) =>
          is === state ? names.replaceAll('`', '').split(', ') : [],
        )
        .sort()
    expect(listed('served')).toEqual(Object.keys(SIGNATURES).sort())
    expect(listed('refused')).toEqual([...REFUSED].sort())
  })
})
