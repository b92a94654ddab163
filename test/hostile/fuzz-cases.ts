import { readdirSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { ApiKey, type ApiName, Writer } from '#protocol'
import {
  contains,
  type Field,
  type FieldType,
  type Message,
  type Primitive,
} from '../../protocol/generator/definitions.ts'
import { apis } from '../../src/broker/api/table.ts'
import { apiNames, codecOf } from '../golden/every-codec.ts'
import { requestFrame } from '../raw-client.ts'
import { SeededRandom } from '../sim/seeded-random.ts'
import { defaultOf } from '../unit/protocol/arbitrary-message.ts'
import { messages } from '../unit/protocol/definitions-on-disk.ts'
import { batchOf, oneRecord } from './batches.ts'

export interface FuzzCase {
  readonly name: ApiName
  readonly version: number
  /** Length, header and body, after mutation. */
  readonly frame: Buffer
}

interface Served {
  readonly name: ApiName
  readonly lowest: number
  readonly highest: number
  readonly request: Message
}

const recorded = recordedRequests()
const served: readonly Served[] = apiNames.flatMap((name) => {
  const row = apis[name]
  const request = messages.find((message) => message.name === `${name}Request`)
  if (row === undefined || request === undefined) return []
  return [{ name, lowest: row.versions[0], highest: row.versions[1], request }]
})

const WORDS = [
  'fuzz-0',
  'fuzz-1',
  'fuzz.2',
  '__consumer_offsets',
  'range',
  'consumer',
  '',
  '*',
  '..',
  'é😀\0',
]
const NUMBERS = [
  -1,
  0,
  1,
  2,
  3,
  5,
  16,
  100,
  127,
  128,
  255,
  1000,
  32_767,
  65_536,
  2 ** 31 - 1,
  -(2 ** 31),
]

/**
 * Requests for all APIs, generated from the definitions or taken from recorded traffic, then
 * damaged: most of them only slightly, so that they get far into the broker.
 */
export class FuzzCases {
  readonly #random: SeededRandom
  readonly #topicIds: readonly string[]

  /** `topicIds` are ids of existing topics, which no case would hit by chance. */
  constructor(seed: number, topicIds: readonly string[] = []) {
    this.#random = new SeededRandom(seed)
    this.#topicIds = topicIds
  }

  next(): FuzzCase {
    const random = this.#random
    const api = served[random.below(served.length)]!
    const version = api.lowest + random.below(api.highest - api.lowest + 1)
    const samples = recorded.get(api.name)
    if (samples !== undefined && random.below(2) === 0) {
      const sample = samples[random.below(samples.length)]!
      return { name: api.name, version: sample.readInt16BE(6), frame: this.#damaged(sample) }
    }
    const frame = requestFrame(api.name, version, random.below(2 ** 31), (writer) =>
      this.#writeBody(writer, api.request, version),
    )
    return { name: api.name, version, frame: this.#damaged(frame) }
  }

  #writeBody(writer: Writer, message: Message, version: number): void {
    codecOf(message.name).write(writer, this.#struct(message.root.fields, version), version)
  }

  #struct(fields: readonly Field[], version: number): Record<string, unknown> {
    const struct: Record<string, unknown> = {}
    for (const field of fields) {
      if (!contains(field.versions, version)) struct[field.name] = defaultOf(field)
      else struct[field.name] = this.#fieldValue(field, version)
    }
    return struct
  }

  #fieldValue(field: Field, version: number): unknown {
    const random = this.#random
    if (contains(field.nullableVersions, version) && random.below(6) === 0) return null
    if (contains(field.taggedVersions, version) && random.below(2) === 0) return defaultOf(field)
    // Short waits only, because a waiting request blocks the next case on its connection.
    if (field.name === 'maxWaitMs') return random.below(3) - 1
    return this.#value(field.type, version)
  }

  #value(type: FieldType, version: number): unknown {
    if (type.kind === 'struct') return this.#struct(type.struct.fields, version)
    if (type.kind === 'primitive') return this.#primitive(type.primitive)
    const { element } = type
    return Array.from({ length: this.#random.below(4) }, () => this.#value(element, version))
  }

  #primitive(primitive: Primitive): unknown {
    const random = this.#random
    const number = NUMBERS[random.below(NUMBERS.length)]!
    switch (primitive) {
      case 'bool':
        return random.below(2) === 1
      case 'int8':
        return (number << 24) >> 24
      case 'int16':
        return (number << 16) >> 16
      case 'float64':
        return number / 8
      case 'uint16':
        return random.below(0x10000)
      case 'int32':
        return number
      case 'uint32':
        return number >>> 0
      case 'int64':
        return random.below(8) === 0 ? Number.MAX_SAFE_INTEGER : number
      case 'uuid': {
        const known = this.#topicIds[random.below(this.#topicIds.length + 1)]
        return known ?? random.bytes(16).toString('base64url')
      }
      case 'string':
        return random.below(20) === 0 ? 'x'.repeat(random.below(300)) : this.#word()
      case 'bytes':
        return random.bytes(random.below(40))
      case 'records':
        return random.below(4) === 0 ? random.bytes(random.below(200)) : this.#batch()
    }
  }

  #word(): string {
    return WORDS[this.#random.below(WORDS.length)]!
  }

  #batch(): Buffer {
    const random = this.#random
    const number = () => NUMBERS[random.below(NUMBERS.length)]!
    if (random.below(2) === 0) return batchOf(oneRecord)
    return batchOf(oneRecord, {
      attributes: random.below(256),
      producerId: number(),
      producerEpoch: (number() << 16) >> 16,
      baseSequence: number(),
      lastOffsetDelta: number(),
    })
  }

  #damaged(frame: Buffer): Buffer {
    const random = this.#random
    let bytes: Buffer = Buffer.from(frame)
    for (let damages = random.below(4); damages > 0; damages--) bytes = this.#damage(bytes)
    // The length is mostly correct, otherwise nothing after it would ever be read.
    if (random.below(20) > 0 && bytes.length > 4) bytes.writeInt32BE(bytes.length - 4)
    return bytes
  }

  #damage(bytes: Buffer): Buffer {
    const random = this.#random
    // The header is mostly correct, for the same reason.
    const from = random.below(10) === 0 ? 0 : Math.min(14, bytes.length - 1)
    const at = from + random.below(Math.max(1, bytes.length - from))
    switch (random.below(7)) {
      case 0:
        bytes[at]! ^= 1 << random.below(8)
        return bytes
      case 1:
        bytes[at] = [0, 1, 0x7f, 0x80, 0xfe, 0xff][random.below(6)]!
        return bytes
      case 2:
        if (at + 4 <= bytes.length) bytes.writeInt32BE(NUMBERS[random.below(NUMBERS.length)]!, at)
        return bytes
      case 3:
        return bytes.subarray(0, at)
      case 4:
        return Buffer.concat([
          bytes.subarray(0, at),
          random.bytes(random.below(9)),
          bytes.subarray(at),
        ])
      case 5:
        return Buffer.concat([bytes.subarray(0, at), bytes.subarray(at + random.below(9))])
      default: {
        const end = Math.min(bytes.length, at + random.below(30))
        return Buffer.concat([bytes.subarray(0, end), bytes.subarray(at)])
      }
    }
  }
}

/** test/golden/wire contains complete request frames of real clients, without their length. */
function recordedRequests(): ReadonlyMap<ApiName, readonly Buffer[]> {
  const folder = fileURLToPath(new URL('../golden/wire', import.meta.url))
  const requests = new Map<ApiName, Buffer[]>()
  for (const file of readdirSync(folder)) {
    if (!file.endsWith('.json')) continue
    // The capture program writes this format, and the golden tests verify it.
    const samples = JSON.parse(readFileSync(`${folder}/${file}`, 'utf8')) as { request: string }[]
    const name = apiNames.find((candidate) => file === `${candidate}.json`)
    if (name === undefined) continue
    requests.set(
      name,
      samples.map(({ request }) => {
        const frame = Buffer.from(`00000000${request}`, 'hex')
        frame.writeInt32BE(frame.length - 4)
        return frame
      }),
    )
  }
  return requests
}

/** Sent after a case, to check that the broker still answers. */
export function sentinelFrame(correlationId: number): Buffer {
  const writer = new Writer(4)
  writer.int16(ApiKey.ApiVersions)
  writer.int16(0)
  writer.int32(correlationId)
  writer.int16(-1)
  const frame = Buffer.concat(writer.finish())
  frame.writeInt32BE(frame.length - 4)
  return frame
}
