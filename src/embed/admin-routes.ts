import { ErrorCode, KafkaError } from '#protocol'
import { HttpError } from '../http/http-error.ts'
import type { Route } from '../http/router.ts'
import type { EmbeddedBroker, FaultRule, StoredRecord } from './contract.ts'
import { GROUP_STATES } from './groups.ts'
import type { KeptSnapshots } from './kept-snapshots.ts'
import { decodedOf } from './records/decoded-part.ts'
import { isNewTopic } from './topic-fields.ts'

export type Body = Readonly<Record<string, unknown>>

interface AdminRequest {
  readonly broker: EmbeddedBroker
  readonly snapshots: KeptSnapshots
  /** The topic, group or snapshot in the path. */
  readonly name: string
  readonly query: URLSearchParams
  readonly body: Body
}

/** Returns text, or what is sent as JSON. */
export type AdminHandler = (request: AdminRequest) => unknown

/** What the admin port does with one broker. */
export const brokerRoutes: readonly Route<AdminHandler>[] = [
  ['POST', '/reset', ({ broker, body }) => broker.reset(body)],
  ['POST', '/topics', ({ broker, body }) => broker.createTopics(topicsOf(body))],
  ['GET', '/clock', ({ broker }) => ({ nowMs: broker.clock.now() })],
  ['POST', '/clock/freeze', ({ broker }) => broker.clock.freeze()],
  ['POST', '/clock/resume', ({ broker }) => broker.clock.resume()],
  ['POST', '/clock/reset', ({ broker }) => broker.clock.reset()],
  [
    'POST',
    '/clock/advance',
    async ({ broker, body }) => {
      const { duration } = body
      if (typeof duration !== 'string' && typeof duration !== 'number') {
        throw new HttpError(400, 'expected {"duration": "7d"}, or milliseconds')
      }
      await broker.clock.advance(duration)
      return { nowMs: broker.clock.now() }
    },
  ],
  [
    'GET',
    '/topics/:name/records',
    async ({ broker, name, query }) => {
      const isolationLevel =
        query.get('isolationLevel') === 'read_committed' ? 'read_committed' : 'read_uncommitted'
      const records = await broker.records(name, {
        isolationLevel,
        ...numberIn(query, 'partition'),
        ...numberIn(query, 'limit'),
      })
      return records.map(shown)
    },
  ],
  [
    'POST',
    '/topics/:name/records',
    ({ broker, name, body: { records, ...options } }) => {
      if (!Array.isArray(records)) {
        throw new HttpError(400, 'expected {"records": [{"key": "a", "value": {"id": 1}}]}')
      }
      // `produce` checks the records and the options.
      return broker.produce(name, records, options).catch((error: unknown) => {
        throw error instanceof KafkaError ? refused(error) : badInput(error)
      })
    },
  ],
  [
    'POST',
    '/topics/:name/records/wait',
    async ({ broker, name, body }) => {
      const options = { ...waitOf(body), ...numberOf(body, 'count') }
      return (await broker.waitForRecords(name, options)).map(shown)
    },
  ],
  [
    'POST',
    '/groups/:name/wait',
    ({ broker, name, body }) => {
      const state = GROUP_STATES.find((each) => each === (body['state'] ?? 'Stable'))
      if (state === undefined)
        throw new HttpError(400, `state must be one of ${GROUP_STATES.join(', ')}`)
      return broker.waitForGroup(name, state, waitOf(body))
    },
  ],
  [
    'POST',
    '/groups/:name/caught-up',
    ({ broker, name, body }) => {
      const { topic } = body
      return broker.caughtUp(name, {
        ...waitOf(body),
        ...(typeof topic === 'string' ? { topic } : {}),
      })
    },
  ],
  ['GET', '/snapshots', ({ snapshots }) => snapshots.list()],
  [
    'POST',
    '/snapshots',
    ({ broker, snapshots, body }) => {
      const { name } = body
      if (typeof name !== 'string') throw new HttpError(400, 'expected {"name": "seeded"}')
      snapshots.keep(name, broker.snapshot())
    },
  ],
  [
    'POST',
    '/snapshots/:name/restore',
    ({ broker, snapshots, name }) => broker.restore(snapshots.find(name)),
  ],
  ['DELETE', '/snapshots/:name', ({ snapshots, name }) => snapshots.forget(name)],
  ['GET', '/faults', ({ broker }) => broker.faults.log],
  ['DELETE', '/faults', ({ broker }) => broker.faults.clear()],
  [
    'POST',
    '/faults',
    ({ broker, body }) => {
      broker.faults.add(ruleOf(body))
    },
  ],
  ['GET', '/recorder', ({ broker }) => broker.recorder.toJsonLines()],
  ['DELETE', '/recorder', ({ broker }) => broker.recorder.clear()],
]

function topicsOf({ topics }: Body): Parameters<EmbeddedBroker['createTopics']>[0] {
  if (Array.isArray(topics) && topics.every(isNewTopic)) return topics
  throw new HttpError(400, 'expected {"topics": ["a", {"name": "b", "partitions": 3}]}')
}

/** A `clientId` between slashes is a regular expression. */
function ruleOf(body: Body): FaultRule {
  const { action, clientId } = body
  if (typeof action !== 'object' || action === null) {
    throw new HttpError(
      400,
      'expected {"action": …}: {"error": NAME}, {"delayMs": N}, {"drop": "before"}, …',
    )
  }
  const pattern = typeof clientId === 'string' ? /^\/(.*)\/$/.exec(clientId)?.[1] : undefined
  // `add` checks the remaining fields.
  const rule = body as unknown as FaultRule
  return pattern === undefined ? rule : { ...rule, clientId: new RegExp(pattern) }
}

function refused(error: KafkaError): Error {
  const isMissing = error.code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  return isMissing ? error : new HttpError('currentOffset' in error ? 409 : 400, error.message)
}

function badInput(error: unknown): unknown {
  return error instanceof TypeError ? new HttpError(400, error.message) : error
}

/** Only what was written with a schema has `keyJson` or `valueJson`. */
function shown(record: StoredRecord) {
  const { topic, partition, offset, timestamp, key, value, headers } = record
  const text = (bytes: Buffer | null) => bytes?.toString('utf8') ?? null
  const base64 = (bytes: Buffer | null) => bytes?.toString('base64') ?? null
  return {
    topic,
    partition,
    offset,
    timestamp,
    key: text(key),
    value: text(value),
    keyBase64: base64(key),
    valueBase64: base64(value),
    keyJson: decodedOf(record, 'key'),
    valueJson: decodedOf(record, 'value'),
    headers: headers.map((header) => ({ key: header.key, value: text(header.value) })),
  }
}

function waitOf(body: Body): { readonly timeoutMs?: number } {
  return numberOf(body, 'timeoutMs')
}

function numberOf(body: Body, name: string): Record<string, number> {
  const value = body[name]
  if (value === undefined) return {}
  if (typeof value !== 'number') throw new HttpError(400, `${name} must be a number`)
  return { [name]: value }
}

function numberIn(query: URLSearchParams, name: string): Record<string, number> {
  const text = query.get(name)
  if (text === null) return {}
  if (!/^\d{1,15}$/.test(text)) throw new HttpError(400, `${name} must be a number`)
  return { [name]: Number(text) }
}
