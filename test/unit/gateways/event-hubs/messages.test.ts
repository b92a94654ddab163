import * as fc from 'fast-check'
import rhea from 'rhea'
import { expect, it } from 'vitest'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { TimeBudget } from '../../../../src/env/time-budget.ts'
import { decode } from '../../../../src/gateways/event-hubs/amqp/decoder.ts'
import { decodeMessage } from '../../../../src/gateways/event-hubs/amqp/message.ts'
import { messageOf } from '../../../../src/gateways/event-hubs/events/to-message.ts'
import { recordsOf } from '../../../../src/gateways/event-hubs/events/to-records.ts'

const { types, message } = rhea
const bytes = (minLength = 0, maxLength = 300) =>
  fc.uint8Array({ minLength, maxLength, size: 'max' }).map((each) => Buffer.from(each))
const text = fc.string({ unit: 'binary' })
const word = fc.stringMatching(/^[a-z]{1,8}$/)
const between = (min: number, max: number) => fc.integer({ min, max })

/** Each type of AMQP, as another implementation encodes it. */
const simple = fc.oneof(
  ...[text, bytes(), fc.boolean(), fc.constant(null), word.map(types.wrap_symbol)],
  ...[between(0, 255).map(types.wrap_ubyte), between(-128, 127).map(types.wrap_byte)],
  ...[between(0, 65_535).map(types.wrap_ushort), between(-32_768, 32_767).map(types.wrap_short)],
  ...[between(0, 2 ** 32 - 1).map(types.wrap_uint), fc.integer().map(types.wrap_int)],
  ...[bytes(8, 8).map(types.wrap_ulong), bytes(8, 8).map(types.wrap_long)],
  ...[fc.float().map(types.wrap_float), fc.double().map(types.wrap_double)],
  ...[fc.date({ noInvalidDate: true }), bytes(16, 16).map(types.wrap_uuid)],
  ...[between(0, 0x10ffff).map(types.wrap_char), bytes(8, 8).map((each) => types.Decimal64(each))],
)
const value = fc.oneof(
  { arbitrary: simple, weight: 5 },
  fc.array(simple),
  fc.dictionary(word, simple),
  fc.array(fc.integer()).map((each) => types.wrap_array(each, 0x71, undefined)),
  text.map((each) => types.wrap_described(each, 'com.microsoft:uri')),
)
const entries = (key) => fc.dictionary(key, value, { minKeys: 1 })
const id = fc.oneof(text, fc.nat(), bytes(16, 16), bytes().map(types.wrap_binary))
const sent = fc.record(
  {
    body: fc.oneof(
      value,
      bytes().map(message.data_section),
      fc.array(bytes(), { minLength: 2 }).map(message.data_sections),
      fc.array(simple).map(message.sequence_section),
    ),
    application_properties: entries(text),
    message_annotations: entries(word),
    delivery_annotations: entries(word),
    footer: entries(word),
    ...{ message_id: id, correlation_id: id, subject: text, content_type: word, user_id: bytes() },
    ...{ creation_time: fc.date({ noInvalidDate: true }), ttl: fc.nat(), durable: fc.boolean() },
  },
  { requiredKeys: ['body'] },
)

const recordOf = async (encoded: Buffer) =>
  (await recordsOf(encoded, 0, new TimeBudget(new NodeClock()))).records[0]
const delivered = (record) => messageOf({ offset: 7, timestampMs: 5, key: null, ...record })

it('any message comes back from its record with the same values and types', async () => {
  const property = fc.property(sent, async (fields) => {
    const before = message.encode(fields)
    const after = delivered(await recordOf(before))
    const expected = message.decode(before)
    expected.message_annotations = {
      ...expected.message_annotations,
      ...{ 'x-opt-sequence-number': 7, 'x-opt-offset': '7', 'x-opt-enqueued-time': new Date(5) },
    }
    expect(message.decode(after)).toEqual(expected)
    // rhea drops the types when it decodes.
    for (const section of ['application-properties', 'body', 'footer']) {
      expect(decodeMessage(after)[section]).toEqual(decodeMessage(before)[section])
    }
  })
  await fc.assert(property, { numRuns: 150 })
})

it.each([
  { 'amqp.types': '{"n":"ubyte"}', n: '256' },
  { 'amqp.types': '{"n":"double"}', n: 'many' },
  { 'amqp.types': '{"amqp.message-id":"int"}', 'amqp.message-id': '1' },
  { 'amqp.types': 'null' },
  { 'amqp.ttl': 'soon' },
  { 'amqp.body': 'encoded' },
  { 'amqp.annotations': 'text' },
])('headers that no event has left are delivered as they are: %j', (given) => {
  const headers = Object.entries(given).map(([key, each]) => ({ key, value: Buffer.from(each) }))
  const { application_properties, body } = message.decode(
    delivered({ headers, value: Buffer.from('x') }),
  )
  expect([application_properties, String(body.content)]).toEqual([given, 'x'])
})

it('a property cannot pass for one of those headers', async () => {
  const encoded = message.encode({ application_properties: { 'amqp.types': '{}' } })
  await expect(recordOf(encoded)).rejects.toThrow('is reserved')
})

it.each([
  ['more elements than bytes', 'f000000005ffffffff40'],
  ['more than 100 levels', '00'.repeat(100_000)],
  ['not in UTF-8', 'a101ff'],
  ['not that of its elements', 'c003014040'],
  ['a key without a value', 'c1020140'],
])('a value is refused: %s', (reason, hex) => {
  expect(() => decode(Buffer.from(hex, 'hex'))).toThrow(reason)
})
