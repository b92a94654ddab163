import { describe, expect, it } from 'vitest'
import type { Check } from '../checks/check.ts'
import { type KinesisHistory, kinesisChecks } from './checks/kinesis.ts'
import type { Messages } from './checks/messages.ts'
import { type MqttHistory, mqttChecks } from './checks/mqtt.ts'
import { type PubsubHistory, pubsubChecks } from './checks/pubsub.ts'
import { type RegistryHistory, registryChecks } from './checks/registry.ts'
import { type WebhooksHistory, webhooksChecks } from './checks/webhooks.ts'

/** `good` passes all checks. Each of `changes` makes it violate the check of its name. */
function testChecks<Seen>(
  checks: readonly Check<Seen>[],
  good: Seen,
  changes: readonly (readonly [string, Partial<Seen>])[],
): void {
  const broken = (history: Seen) =>
    checks.filter(({ find }) => find(history).length > 0).map(({ name }) => name)
  it('accepts a good history', () => expect(broken(good)).toEqual([]))
  it.each(changes)('%s finds violation %#', (name, change) => {
    expect(broken({ ...good, ...change })).toContain(name)
  })
  it('has a violation for each check', () => {
    expect(new Set(changes.map(([name]) => name))).toEqual(new Set(checks.map(({ name }) => name)))
  })
}

const receiver = 'once-ordered'
/** `early` is owed to nobody, and the outcome of `unknown` is. */
const sending = (name: string): Omit<Messages, 'arrivals'> => ({
  receivers: [{ name, sinceMs: 1 }],
  sent: [
    { id: 'early', key: 'k', sentMs: 0, ackedMs: 2 },
    { id: 'unknown', key: 'k', sentMs: 2 },
    { id: 'a', key: 'k', sentMs: 3, ackedMs: 4 },
    { id: 'b', key: 'k', sentMs: 5, ackedMs: 6 },
  ],
})

describe('registry', () => {
  const a = { subject: 's', schema: 'a', id: 1, version: 1 }
  const b = { subject: 's', schema: 'b', id: 2, version: 2 }
  const listing = (askedMs: number, ...versions: (typeof a)[]) => ({
    node: 0,
    subject: 's',
    askedMs,
    versions,
  })
  testChecks<RegistryHistory>(
    registryChecks,
    {
      registrations: [
        { ...a, ackedMs: 1 },
        { ...b, ackedMs: 3 },
      ],
      listings: [listing(2, a), listing(4, a, b)],
    },
    [
      ['something-achieved', { registrations: [] }],
      ['registrations-stay', { listings: [listing(4, a)] }],
      ['registrations-stay', { listings: [listing(4, a, { ...b, id: 3 })] }],
      ['one-schema-per-id', { listings: [listing(0, { ...a, schema: 'c' })] }],
      ['dense-versions', { listings: [listing(4, a, { ...b, version: 3 })] }],
      ['dense-versions', { listings: [listing(2, a, { ...a, version: 2 })] }],
      ['stable-versions', { listings: [listing(0, { ...b, version: 1 }), listing(4, a, b)] }],
    ],
  )
})

describe('webhooks', () => {
  const post = (id: string, status = 200) => ({ receiver: 'ordered', id, status, atMs: 7 })
  testChecks<WebhooksHistory>(
    webhooksChecks,
    {
      ...sending('ordered'),
      arrivals: [post('a', 500), post('b'), post('unknown')],
      deadLetters: [post('a')],
      listings: [{ node: 0, names: ['ordered'] }],
    },
    [
      ['something-achieved', { receivers: [] }],
      ['only-what-was-sent', { arrivals: [post('c')] }],
      ['delivered-or-dead', { deadLetters: [] }],
      ['webhook-key-order', { deadLetters: [], arrivals: [post('a', 500), post('b'), post('a')] }],
      ['subscriptions-stay', { listings: [{ node: 0, names: [] }] }],
    ],
  )
})

describe('mqtt', () => {
  const got = (id: string, qos = 1) => ({ receiver, id, qos, atMs: 7 })
  const doubled = (id: string, wasHeldUp: boolean) => [
    { id, wasHeldUp },
    { id, wasHeldUp },
  ]
  const { sent } = sending(receiver)
  testChecks<MqttHistory>(
    mqttChecks,
    {
      ...sending(receiver),
      arrivals: [got('a'), got('b'), got('a'), got('unknown', 2), got('unknown', 2)],
      records: [...doubled('a', false), ...doubled('unknown', true), { id: 'b', wasHeldUp: true }],
      resumptions: [{ client: receiver, atMs: 7, isPresent: true }],
      retained: [...sent, { id: 'later', key: 'k', sentMs: 7 }],
      listings: [
        { node: 0, ids: ['b'] },
        { node: 1, ids: ['later'] },
      ],
    },
    [
      ['something-achieved', { sent: sent.slice(0, 2) }],
      ['only-what-was-sent', { arrivals: [got('c')] }],
      ['sessions-get-all', { arrivals: [got('a')] }],
      ['qos-2-once', { arrivals: [got('a', 2), got('b', 2), got('a', 2)] }],
      ['qos-2-once', { arrivals: [got('a', 2), got('b', 2), got('b', 2)] }],
      ['mqtt-topic-order', { arrivals: [got('b'), got('a')] }],
      ['sessions-stay', { resumptions: [{ client: receiver, atMs: 7, isPresent: false }] }],
      ['retained-stay', { listings: [{ node: 0, ids: ['a'] }] }],
      ['retained-stay', { listings: [{ node: 0, ids: [] }] }],
    ],
  )
})

describe('pubsub', () => {
  const pulled = (id: string, pull: number) => ({ receiver, id, pull, askedMs: pull, atMs: pull })
  const ack = (id: string, outcome: 'ok' | 'refused' = 'ok') => ({
    receiver,
    id,
    outcome,
    atMs: 20,
    endedMs: 21,
  })
  testChecks<PubsubHistory>(
    pubsubChecks,
    {
      ...sending(receiver),
      arrivals: [pulled('a', 10), pulled('b', 10), pulled('b', 30)],
      acks: [ack('a'), ack('b', 'refused'), { receiver, id: 'b', atMs: 31 }],
    },
    [
      ['something-achieved', { sent: [] }],
      ['only-what-was-sent', { arrivals: [pulled('c', 10)] }],
      ['comes-until-acked', { acks: [ack('a'), ack('b', 'refused')] }],
      ['ordering-keys-hold', { arrivals: [pulled('b', 10), pulled('a', 10)] }],
      ['ordering-keys-hold', { arrivals: [pulled('a', 10), pulled('b', 11)] }],
      ['never-after-ack', { acks: [ack('a'), ack('b')] }],
    ],
  )
})

describe('kinesis', () => {
  const read = (id: string, sequenceNumber: string, shard = 'first') => ({
    receiver,
    id,
    shard,
    sequenceNumber,
    atMs: 7,
  })
  const [a, b] = [read('a', '9'), read('b', '10', 'child')]
  testChecks<KinesisHistory>(
    kinesisChecks,
    { ...sending(receiver), arrivals: [a, b], receipts: [a, b] },
    [
      ['something-achieved', { sent: [] }],
      ['only-what-was-sent', { arrivals: [read('c', '1')] }],
      ['puts-read-once', { arrivals: [a] }],
      ['puts-read-once', { arrivals: [a, a, b] }],
      ['one-sequence-number', { arrivals: [read('a', '8'), b] }],
      ['one-sequence-number', { arrivals: [a, read('b', '10')] }],
      ['kinesis-key-order', { arrivals: [b, a] }],
      ['kinesis-key-order', { arrivals: [a, read('b', '8')] }],
    ],
  )
})
