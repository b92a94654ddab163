import { generate, type Packet } from 'mqtt-packet'
import { Violation } from '../../../src/gateways/mqtt/model/reasons.ts'
import { PacketReader } from '../../../src/gateways/mqtt/packets/packet-reader.ts'
import { oneOf, type Parser } from '../parser.ts'

const userProperties = { a: 'b' }
const message = { topic: 'a/b', payload: Buffer.from('data'), qos: 1, retain: true } as const
const properties = { contentType: 'text', correlationData: Buffer.of(1), userProperties }

function sessionOf(protocolVersion: 4 | 5): Buffer {
  const login = { clientId: 'é', username: 'u', password: Buffer.from('p') }
  const packets: Packet[] = [
    { cmd: 'connect', protocolVersion, will: { properties, ...message }, ...login },
    { cmd: 'publish', messageId: 1, dup: false, properties, ...message },
    { cmd: 'subscribe', messageId: 2, subscriptions: [{ topic: 'a/+/#', qos: 2 }] },
    { cmd: 'unsubscribe', messageId: 3, unsubscriptions: ['a'], properties: { userProperties } },
    { cmd: 'pubrel', messageId: 1 },
    { cmd: 'pingreq' },
    { cmd: 'disconnect', properties: { sessionExpiryInterval: 1 } },
  ]
  return Buffer.concat(packets.map((packet) => generate(packet, { protocolVersion })))
}

function readPackets(stream: Buffer): void {
  const reader = new PacketReader(2 ** 20)
  for (let at = 0; at < stream.length; at += 50) {
    const chunk = stream.subarray(at, at + 50)
    reader.push(chunk, chunk.length)
    while (reader.next() !== undefined);
    reader.keep()
  }
}

export const parsers: readonly Parser[] = [
  {
    name: 'packets',
    seeds: [sessionOf(4), sessionOf(5)],
    isRefusal: oneOf(Violation),
    run: readPackets,
  },
]
