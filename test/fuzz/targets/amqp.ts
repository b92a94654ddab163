import assert from 'node:assert/strict'
import type { Clock, Socket, SocketReceiver } from '../../../src/env/env.ts'
import { TimeBudget } from '../../../src/env/time-budget.ts'
import { entityOf, pathOf } from '../../../src/gateways/event-hubs/addresses.ts'
import { AmqpError } from '../../../src/gateways/event-hubs/amqp/amqp-error.ts'
import { Connection } from '../../../src/gateways/event-hubs/amqp/connection.ts'
import type { Container } from '../../../src/gateways/event-hubs/amqp/contract.ts'
import { decode } from '../../../src/gateways/event-hubs/amqp/decoder.ts'
import { arrayOf, encode } from '../../../src/gateways/event-hubs/amqp/encoder.ts'
import { decodeMessage } from '../../../src/gateways/event-hubs/amqp/message.ts'
import { Requests } from '../../../src/gateways/event-hubs/amqp/requests.ts'
import * as amqp from '../../../src/gateways/event-hubs/amqp/values.ts'
import { messageOf } from '../../../src/gateways/event-hubs/events/to-message.ts'
import { BATCH_FORMAT, recordsOf } from '../../../src/gateways/event-hubs/events/to-records.ts'
import type { Hubs } from '../../../src/gateways/event-hubs/hubs.ts'
import { Tokens } from '../../../src/gateways/event-hubs/tokens.ts'
import { withoutSecurity } from '../../../src/http/listener-security.ts'
import * as wire from '../../unit/gateways/event-hubs/wire-client.ts'
import { oneOf, type Parser } from '../parser.ts'

const EVERY_HUB = { has: () => true, namesLike: async (name: string) => [name] } as unknown as Hubs
const { describeValue, mapOf, symbol, uint } = amqp
const { frame } = wire
/** It stands still, so that an input always takes the same way. */
const clock: Clock = {
  now: () => 0,
  monotonicMs: () => 0,
  after: () => ({ cancel() {} }),
  endOfTick: queueMicrotask,
}

const VALUES = mapOf({
  ...{ a: 'é', b: Buffer.of(255), c: amqp.int(-1), d: amqp.timestamp(5), e: [true, null] },
  ...{ f: arrayOf('symbol', ['x']), g: { type: 'double', value: 0.5 } },
  h: { type: 'uuid', value: Buffer.alloc(16) },
})
const EVENT = encode(
  describeValue('header', [true, amqp.ubyte(4)]),
  describeValue('message-annotations', mapOf({ 'x-opt-partition-key': 'k', a: 'b' }, symbol)),
  describeValue('properties', [amqp.ulong(1), null, 'to']),
  describeValue('application-properties', VALUES),
  describeValue('amqp-sequence', ['a']),
)

const transfer = (more: boolean) => [uint(0), uint(0), Buffer.of(), uint(0), false, more]
const flow = (window: number) => [...[0, window, 0, 9, 1, 0, 5].map(uint), null, true, true]
const CONVERSATION = [
  wire.SASL_HEADER,
  frame(0, 'sasl-init', [symbol('PLAIN'), Buffer.from('\0a\0b')]),
  wire.AMQP_HEADER,
  frame(0, 'open', ['a', null, uint(512), null, uint(60_000)]),
  frame(0, 'begin', [null, uint(0), uint(1), uint(9)]),
  frame(0, 'attach', wire.attachFields(false, 'hub', { desires: 'a' })),
  frame(0, 'attach', wire.attachFields(true, wire.partitionOf('hub')).with(1, uint(1))),
  frame(0, 'flow', flow(1)),
  frame(0, 'transfer', transfer(true), EVENT.subarray(0, 9)),
  frame(0, 'transfer', transfer(false), EVENT.subarray(9)),
  frame(0, 'disposition', [true, uint(0), null, false, describeValue('accepted', [])]),
  frame(0, 'flow', flow(9)),
  frame(0, 'detach', [uint(0), true]),
  frame(0, 'end', []),
  frame(0, 'close', []),
]

/** Every link leads to a node that replies. All memory must be given back at the end. */
async function converse(input: Buffer): Promise<void> {
  const bugs: unknown[] = []
  const refusalOf = (error: unknown) => {
    if (error instanceof AmqpError) return error
    bugs.push(error)
    return new AmqpError('amqp:internal-error', '')
  }
  const requests = new Requests(async () => Buffer.alloc(600), refusalOf)
  let reserved = 0
  const container: Container = {
    isLoggedIn: true,
    logIn: async () => true,
    openTarget: async (asked) => requests.target(entityOf(pathOf(asked.address)).hub, asked),
    openSource: async (asked, link) =>
      requests.source(entityOf(pathOf(asked.address)).hub, asked, link),
    reserve: (bytes) => {
      reserved += bytes
      return true
    },
    release: (bytes) => container.reserve(-bytes),
    check() {},
    refusalOf,
  }
  const receivers: SocketReceiver[] = []
  const start = (receiver: SocketReceiver) => receivers.push(receiver)
  const socket = { start, queuedBytes: 0, write() {}, pause() {}, resume() {}, end() {} }
  new Connection(socket as unknown as Socket, clock, container, () => {})
  const receiver = receivers[0]!
  for (let at = 0; at < input.length; at += 16) {
    receiver.received(input.copy(receiver.readTarget(), 0, at, at + 16))
    await undefined
  }
  receiver.closed(undefined)
  await new Promise(setImmediate)
  if (bugs.length > 0) throw bugs[0]
  assert.equal(reserved, 0)
}

const deliver = (record) => messageOf({ offset: 0, timestampMs: 0, key: null, ...record })

/** What is accepted can be delivered, and a second trip keeps its value. */
const storeAs = (format: number) => async (input: Buffer) => {
  const { records } = await recordsOf(input, format, new TimeBudget(clock))
  for (const record of records.slice(0, 10)) {
    const again = await recordsOf(deliver(record), 0, new TimeBudget(clock)).catch((error) =>
      assert.fail(String(error)),
    )
    assert.deepEqual(again.records[0]!.value, record.value)
  }
}

/** The lines are a value, and then the names and values of headers in turn. */
function deliverRecord(input: Buffer): void {
  const lines = input.toString('latin1').split('\n')
  const [value, ...rest] = lines.map((line) => Buffer.from(line, 'latin1'))
  const headers = rest.flatMap((key, at) =>
    at % 2 === 0 ? [{ key: String(key), value: rest[at + 1] ?? null }] : [],
  )
  assert.doesNotThrow(() => decodeMessage(deliver({ value, headers })))
}

function readValue(input: Buffer): void {
  const encoded = encode(decode(input))
  assert.doesNotThrow(() => assert(encode(decode(encoded)).equals(encoded)))
}

const isRefusal = oneOf(AmqpError)

export const parsers: readonly Parser[] = [
  { name: 'values', seeds: [encode(VALUES)], isRefusal, run: readValue },
  { name: 'connections', seeds: [Buffer.concat(CONVERSATION)], isRefusal, run: converse },
  { name: 'events', seeds: [EVENT, wire.event('a')], isRefusal, run: storeAs(0) },
  { name: 'batches', seeds: [wire.event(EVENT)], isRefusal, run: storeAs(BATCH_FORMAT) },
  {
    name: 'records as events',
    seeds: [
      'a\nn\n1\namqp.types\n{"n":"int","amqp.message-id":"ulong"}\namqp.message-id\n7\namqp.ttl\n5',
      Buffer.from('\0Sw@\namqp.body\nencoded\namqp.footer\n\xc1\x03\x02AB', 'latin1'),
    ],
    isRefusal,
    run: deliverRecord,
  },
  {
    name: 'signatures',
    seeds: [wire.signature('hub')],
    isRefusal,
    run: (input) =>
      new Tokens(withoutSecurity(''), EVERY_HUB, clock, '').put('sb://a/hub', String(input)),
  },
]
