import assert from 'node:assert/strict'
import { gzipSync } from 'node:zlib'
import { isObject } from '../../../src/base/json/json.ts'
import type { HttpRequest } from '../../../src/env/env.ts'
import { NodeClock } from '../../../src/env/node/clock.ts'
import { FrameReader } from '../../../src/gateways/pubsub/grpc/frames.ts'
import { RequestMemory } from '../../../src/gateways/pubsub/grpc/request-memory.ts'
import { timeoutMsOf } from '../../../src/gateways/pubsub/grpc/timeout.ts'
import { decode } from '../../../src/gateways/pubsub/messages/decode.ts'
import { MESSAGES } from '../../../src/gateways/pubsub/messages/definitions.ts'
import { encodeFields } from '../../../src/gateways/pubsub/messages/encode.ts'
import {
  type Field,
  type Fields,
  type MessageName,
  type MessageType,
  typeOf,
} from '../../../src/gateways/pubsub/messages/types.ts'
import { parseBody } from '../../../src/gateways/pubsub/rest/json-text.ts'
import { readMessage } from '../../../src/gateways/pubsub/rest/read-message.ts'
import { writeMessage } from '../../../src/gateways/pubsub/rest/write-message.ts'
import { StatusError } from '../../../src/gateways/pubsub/status.ts'
import { Gunzip } from '../../../src/http/gunzip.ts'
import { oneOf, type Parser, Refused } from '../parser.ts'

const TYPES = (Object.keys(MESSAGES) as MessageName[])
  .filter((name) => /Request$|^(Topic|Subscription)$/.test(name))
  .map(typeOf)

const SCALARS = {
  ...{ string: 'é', bytes: Buffer.from('data'), bool: true, int32: 7, int64: 300 },
  ...{ map: new Map([['a', 'b']]), unserved: false, enum: 1 },
}

/** A message with all its fields, but only one of each `oneof`. */
function sampleOf({ fields }: MessageType): Fields {
  const sampleFor = (field: Field) =>
    field.kind === 'message' ? sampleOf(field.of) : SCALARS[field.kind]
  const first = fields.filter(
    (field) => !field.oneof || field === fields.find(({ oneof }) => oneof === field.oneof),
  )
  return Object.fromEntries(
    first.map((field) => [field.name, field.isRepeated ? [sampleFor(field)] : sampleFor(field)]),
  )
}

/** The first byte chooses the type. */
const chosen = (input: Buffer) =>
  [TYPES[(input[0] ?? 0) % TYPES.length]!, input.subarray(1)] as const
const seeds = (bytesOf: (type: MessageType) => Buffer) =>
  TYPES.map((type, index) => Buffer.concat([Buffer.of(index), bytesOf(type)]))

function readProtobuf(input: Buffer): void {
  const [type, bytes] = chosen(input)
  const encoded = encodeFields(type, decode(type.name, bytes))
  assert.doesNotThrow(() => assert(encodeFields(type, decode(type.name, encoded)).equals(encoded)))
}

function readJson(input: Buffer): void {
  const [type, bytes] = chosen(input)
  const json = parseBody(bytes)
  if (!isObject(json)) throw new Refused()
  const encoded = encodeFields(type, readMessage(type, json))
  assert.doesNotThrow(() => decode(type.name, encoded))
}

const resources = { memory: new RequestMemory(new NodeClock()), gunzip: new Gunzip(2 ** 20) }

/** The first byte is the size of the chunks. */
async function readFrames(input: Buffer): Promise<void> {
  const [chunkBytes, stream] = [16 + (input[0] ?? 0), input.subarray(1)]
  async function* chunks() {
    for (let at = 0; at < stream.length; at += chunkBytes)
      yield stream.subarray(at, at + chunkBytes)
  }
  const request = { body: chunks(), header: () => 'gzip' } as unknown as HttpRequest
  const reader = new FrameReader(request, resources, 'client')
  try {
    let at = 0
    for (let message = await reader.next(); message; message = await reader.next()) {
      const end = at + 5 + stream.readUInt32BE(at + 1)
      assert(stream[at] === 1 || stream.compare(message, 0, message.length, at + 5, end) === 0)
      at = end
    }
    assert.equal(at, stream.length)
  } finally {
    reader.release()
  }
}

const frame = (flag: number, bytes: Buffer) => Buffer.of(flag, 0, 0, 0, bytes.length, ...bytes)

export const parsers: readonly Parser[] = [
  {
    name: 'frames',
    seeds: [Buffer.concat([Buffer.of(0), frame(0, SCALARS.bytes), frame(1, gzipSync('data'))])],
    isRefusal: oneOf(StatusError),
    run: readFrames,
  },
  {
    name: 'timeouts',
    seeds: ['30S', '99999999n'],
    isRefusal: oneOf(StatusError),
    run: (input) => assert(timeoutMsOf(input.toString('latin1')) >= 0),
  },
  {
    name: 'messages',
    seeds: seeds((type) => encodeFields(type, sampleOf(type))),
    isRefusal: oneOf(StatusError),
    run: readProtobuf,
  },
  {
    name: 'messages in JSON',
    seeds: seeds((type) => {
      const message = decode(type.name, encodeFields(type, sampleOf(type)))
      return Buffer.from(JSON.stringify(writeMessage(type, message, false)))
    }),
    isRefusal: oneOf(StatusError, Refused),
    run: readJson,
  },
]
