import * as fc from 'fast-check'
import mqttPacket, { type Packet } from 'mqtt-packet'
import type { Version } from './wire-client.ts'

/** A conversation with every packet that a client sends. */
export function samplePackets(protocolVersion: Version): Buffer[] {
  const userProperties = { name: 'value' }
  const ofMessage = { contentType: 'text', responseTopic: 'fuzz/reply', userProperties }
  const publish = { cmd: 'publish', topic: 'fuzz/a', payload: 'x', dup: false } as const
  const packets: Packet[] = [
    {
      cmd: 'connect',
      protocolId: protocolVersion === 3 ? 'MQIsdp' : 'MQTT',
      protocolVersion,
      clientId: 'fuzz',
      clean: false,
      keepalive: 60,
      username: 'ann',
      password: Buffer.from('secret'),
      will: {
        topic: 'fuzz/will',
        payload: Buffer.from('bye'),
        qos: 1,
        properties: { willDelayInterval: 5, ...ofMessage },
      },
      properties: { sessionExpiryInterval: 9, receiveMaximum: 3, topicAliasMaximum: 2 },
    },
    {
      cmd: 'subscribe',
      messageId: 1,
      subscriptions: [
        { topic: 'fuzz/+', qos: 2 },
        { topic: '$share/g/fuzz/#', qos: 1 },
      ],
      properties: { subscriptionIdentifier: 300 },
    },
    { ...publish, qos: 0, retain: true, properties: { topicAlias: 1, messageExpiryInterval: 9 } },
    { ...publish, qos: 1, retain: false, messageId: 2, properties: ofMessage },
    { ...publish, qos: 2, retain: false, messageId: 3 },
    { cmd: 'pubrel', messageId: 3 },
    { cmd: 'puback', messageId: 1, reasonCode: 0x10, properties: { reasonString: 'why' } },
    { cmd: 'pubrec', messageId: 2 },
    { cmd: 'pubcomp', messageId: 2 },
    { cmd: 'pingreq' },
    { cmd: 'unsubscribe', messageId: 4, unsubscriptions: ['fuzz/+'] },
    { cmd: 'disconnect', reasonCode: 4, properties: { sessionExpiryInterval: 1 } },
  ]
  return packets.map((packet) => mqttPacket.generate(packet, { protocolVersion }))
}

const SAMPLES = { 3: samplePackets(3), 4: samplePackets(4), 5: samplePackets(5) }
const byte = fc.oneof(fc.nat(255), fc.constantFrom(0, 1, 0x23, 0x2b, 0x2f, 0x7f, 0x80, 0xff))
const edit = fc.record({
  per: fc.integer({ min: 0, max: 9_999 }).map((each) => (each * 7_919) % 10_000),
  kind: fc.constantFrom('set', 'set', 'set', 'flip', 'flip', 'insert', 'remove'),
  byte,
})

/** CONNECT, then the other packets in any order and number, with a few bytes changed. */
export const mutated = fc
  .record({
    version: fc.constantFrom<Version>(3, 4, 5, 5),
    order: fc.array(fc.integer({ min: 1, max: 11 }), { minLength: 4, maxLength: 16 }),
    edits: fc.array(edit, { maxLength: 3 }),
  })
  .map(({ version, order, edits }) => {
    const values = [0, ...order].flatMap((index) => [...SAMPLES[version][index]!])
    for (const { per, kind, byte } of edits) {
      const at = Math.floor((per * values.length) / 10_000)
      if (kind === 'set') values[at] = byte
      else if (kind === 'flip') values[at] = values[at]! ^ (1 << (byte % 8))
      else if (kind === 'insert') values.splice(at, 0, byte)
      else values.splice(at, 1)
    }
    return { version, stream: Buffer.from(values) }
  })
