import * as fc from 'fast-check'
import mqttPacket, { type Packet } from 'mqtt-packet'
import { describe, expect, it } from 'vitest'
import { Violation } from '../../../../src/gateways/mqtt/model/reasons.ts'
import { isFilter, isTopicName } from '../../../../src/gateways/mqtt/model/topics.ts'
import { encodePublish, isSentApart } from '../../../../src/gateways/mqtt/packets/encode-publish.ts'
import { PacketReader } from '../../../../src/gateways/mqtt/packets/packet-reader.ts'
import { type ClientPacket, recipientOf } from '../../../../src/gateways/mqtt/packets/packets.ts'
import { mutated, samplePackets } from './mutations.ts'
import { bytes, frame, lengthOf, parsed, type Version } from './wire-client.ts'

const RUNS = Number(process.env['OTTLA_TEST_RUNS'] ?? 200)
const version = fc.constantFrom<Version>(3, 4, 5)
const qos = fc.constantFrom(0 as const, 1 as const, 2 as const)
const packetId = fc.integer({ min: 1, max: 65_535 })
const text = fc.string({ unit: 'binary', minLength: 1 }).filter((each) => !each.includes('\0'))
const topic = text.filter(isTopicName)
const binary = fc.uint8Array({ minLength: 1 }).map((each) => Buffer.from(each))
const payload = fc
  .tuple(binary, fc.constantFrom(0, 1, 100, 2_047, 2_048, 16_380, 70_000))
  .map(([fill, length]) => Buffer.alloc(length, fill))
const messageProperties = fc.record(
  {
    payloadFormatIndicator: fc.boolean(),
    messageExpiryInterval: fc.integer({ min: 0, max: 2 ** 32 - 1 }),
    contentType: text,
    responseTopic: topic,
    correlationData: binary,
    userProperties: fc.record({ one: text, é: text }, { noNullPrototype: true }),
  },
  { requiredKeys: [], noNullPrototype: true },
)
const publish = fc.record({
  topic,
  payload,
  qos,
  retain: fc.boolean(),
  properties: messageProperties,
})
type Published = typeof publish extends fc.Arbitrary<infer Value> ? Value : never

function asMessage({ properties, ...fields }: Published, level: Version) {
  const all = level === 5 ? properties : {}
  const format = all.payloadFormatIndicator
  return {
    ...fields,
    payloadFormat: format === undefined ? undefined : format ? (1 as const) : (0 as const),
    expirySeconds: all.messageExpiryInterval,
    contentType: all.contentType,
    responseTopic: all.responseTopic,
    correlationData: all.correlationData,
    userProperties: all.userProperties && Object.entries(all.userProperties),
  }
}

const generate = (packet: Packet, protocolVersion: Version) =>
  mqttPacket.generate(packet, { protocolVersion })
const connectOf = (level: Version) =>
  frame(
    0x10,
    level === 3 ? 'MQIsdp' : 'MQTT',
    level,
    2,
    0,
    0,
    Buffer.alloc(level === 5 ? 1 : 0),
    'c',
  )

/** Reads through one buffer that is overwritten after each piece, as a connection does. */
function readAll(stream: Buffer, pieceBytes = stream.length, maxBytes = 100_000): ClientPacket[] {
  const reader = new PacketReader(maxBytes)
  const shared = Buffer.alloc(pieceBytes)
  const packets: ClientPacket[] = []
  for (let at = 0; at < stream.length; at += pieceBytes) {
    reader.push(shared, stream.copy(shared, 0, at))
    for (let packet = reader.next(); packet; packet = reader.next()) packets.push(packet)
    reader.keep()
    expect(reader.heldBytes <= 2 * Math.min(at + pieceBytes, stream.length)).toBe(true)
    shared.fill(0xff)
  }
  return packets
}

describe('beside mqtt-packet', () => {
  it('reads its PUBLISH, however the bytes are cut', async () => {
    const pieceBytes = fc.constantFrom(997, 16_384)
    const property = fc.property(
      version,
      publish,
      packetId,
      pieceBytes,
      (level, sent, id, piece) => {
        const packet = generate({ cmd: 'publish', messageId: id, dup: false, ...sent }, level)
        const [, ...read] = readAll(bytes(connectOf(level), packet, packet), piece)
        expect(read).toHaveLength(2)
        for (const each of read) {
          if (each.type !== 'publish') throw new Error(each.type)
          expect(each.message.payload.equals(sent.payload)).toBe(true)
          expect({ ...each.message, payload: 0 }).toEqual({ ...asMessage(sent, level), payload: 0 })
          expect(each.packetId).toBe(sent.qos === 0 ? 0 : id)
        }
      },
    )
    await fc.assert(property, { numRuns: RUNS / 2 })
  })

  it('writes a PUBLISH that it reads, up to the last byte that fits', async () => {
    const property = fc.property(version, publish, packetId, (level, sent, id) => {
      const record = {
        kafkaTopic: '',
        partition: 0,
        offset: 0,
        timestampMs: 0,
        key: null,
        headers: [],
      }
      const message = { record, ...asMessage(sent, level) }
      const delivery = { ...message, message, dup: false, packetId: id, subscriptionIds: [] }
      const encode = (maxPacketBytes: number) =>
        encodePublish({ ...recipientOf(level), maxPacketBytes }, delivery, sent.topic, 0)
      const whole = bytes(encode(Infinity)!, ...(isSentApart(sent.payload) ? [sent.payload] : []))
      const expected = generate({ cmd: 'publish', messageId: id, dup: false, ...sent }, level)
      const withoutPayload = (raw: Buffer) => ({ ...parsed(raw, level), payload: 0 })
      expect(withoutPayload(whole)).toEqual(withoutPayload(expected))
      expect(whole.subarray(whole.length - sent.payload.length).equals(sent.payload)).toBe(true)
      expect([encode(whole.length - 1), encode(whole.length)?.[0]]).toEqual([undefined, whole[0]])
    })
    await fc.assert(property, { numRuns: RUNS / 2 })
  })

  it.each([3, 4, 5] as const)('reads all its packets of level %i, byte by byte', (level) => {
    const stream = Buffer.concat(samplePackets(level))
    const packets = readAll(stream, 1)
    expect(packets).toEqual(readAll(stream))
    expect(packets.map(({ type }) => type)).toEqual(
      samplePackets(level).map((raw) => parsed(raw, level).cmd),
    )
    expect(packets[0]).toMatchObject({
      version: level,
      clientId: 'fuzz',
      keepAliveSeconds: 60,
      userName: 'ann',
      password: Buffer.from('secret'),
      will: { delaySeconds: level === 5 ? 5 : 0, message: { topic: 'fuzz/will', qos: 1 } },
    })
  })
})

it('damaged packets are read or refused, the same however the bytes are cut', async () => {
  const outcome = (stream: Buffer, pieceBytes?: number) => {
    try {
      return readAll(stream, pieceBytes)
    } catch (error) {
      if (error instanceof Violation) return error.message
      throw error
    }
  }
  const property = fc.property(mutated, fc.integer({ min: 20, max: 90 }), ({ stream }, piece) => {
    expect(outcome(stream, piece)).toEqual(outcome(stream))
  })
  await fc.assert(property, { numRuns: RUNS * 2 })
})

describe('limits', () => {
  it('refuses an announced size before any of its bytes, and takes no memory for one', () => {
    const announcing = (length: number) => bytes(connectOf(4), 0x30, ...lengthOf(length))
    expect(readAll(announcing(99_996))).toHaveLength(1)
    expect(() => readAll(announcing(99_997))).toThrow('100001 bytes is larger')
    expect(() => readAll(bytes(0x10, 0x80, 0x80, 0x80, 0x80))).toThrow('more than four bytes')
  })

  it('refuses too many user properties and filters', () => {
    const repeated = (count: number, entry: Buffer) => Buffer.alloc(count * entry.length, entry)
    const properties = (count: number) => {
      const all = repeated(count, bytes(0x26, '', ''))
      return bytes(connectOf(5), frame(0x30, 'a', ...lengthOf(all.length), all))
    }
    const filters = (count: number) =>
      bytes(connectOf(4), frame(0xa2, 0, 1, repeated(count, bytes('a'))))
    expect([readAll(properties(1_000)).length, readAll(filters(10_000)).length]).toEqual([2, 2])
    expect(() => readAll(properties(1_001))).toThrow('1000 user properties')
    expect(() => readAll(filters(10_001))).toThrow('10000 topic filters')
  })
})

it('takes names and filters with up to 200 slashes', () => {
  for (const isValid of [isTopicName, isFilter]) {
    expect([200, 201].map((count) => isValid('a/'.repeat(count)))).toEqual([true, false])
  }
})

it('tells valid names and filters from others', () => {
  const filters = ['#', '+', '/', '+/+', 'a/#', '/+/', '$share', '$share/g/#', '$share/g//', 'a b']
  expect(filters.filter((each) => !isFilter(each))).toEqual([])
  expect(['', '##', '++', '+#', 'a/#/', 'a\0', '$share/+/a', '$share/#'].filter(isFilter)).toEqual(
    [],
  )
  expect(['/', ' ', '$a', '😀', 'é'.repeat(32_767)].filter((each) => !isTopicName(each))).toEqual(
    [],
  )
  expect(['', 'a+', 'a\n', '\u0085', '\uffff', 'é'.repeat(32_768)].filter(isTopicName)).toEqual([])
})
