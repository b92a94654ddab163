import { ErrorCode, KafkaError } from '#protocol'
import { HttpError } from '../http/http-error.ts'
import type { Method } from '../http/router.ts'
import { actOn, NODE_ACTIONS } from '../launch/node-actions.ts'
import type { AdministeredKafka } from './admin-brokers.ts'
import { ANYTHING, type Kind, type OptionKinds, oneOf, required, TEXT } from './checked-options.ts'
import type { EmbeddedBroker, FaultRule, GroupState, NewTopic, StoredRecord } from './contract.ts'
import { RULE_FIELDS } from './faults/rule-fields.ts'
import type { KeptSnapshots } from './kept-snapshots.ts'
import { decodedOf } from './records/decoded-part.ts'
import { MAX_CALL_BYTES } from './remote/admin-client.ts'
import { answerCall } from './remote/calls.ts'
import { RunningKafka, requireCheck } from './running-kafka.ts'
import {
  CAUGHT_UP,
  GROUP_STATES,
  PRODUCE,
  READ,
  RESET,
  WAIT,
  WAIT_FOR_RECORDS,
} from './signatures.ts'
import { TOPICS } from './topic-fields.ts'

const MAX_CALL_VALUES = 5_000_000

export interface AdminRequest<Given> {
  readonly broker: AdministeredKafka
  readonly snapshots: KeptSnapshots
  /** The topic, group, node or snapshot in the path. */
  readonly name: string
  /** The checked input of the request: the query of a GET, or the body of any other request. */
  readonly given: Given
}

export interface AdminRoute {
  readonly method: Method
  readonly path: string
  /** The fields that the request's query or body may have. */
  readonly fields: Readonly<Record<string, Kind>>
  /** Limits for the body, if not those of all HTTP ports. */
  readonly limits?: { readonly bytes: number; readonly values: number } | undefined
  /** Returns the response: a text, or a value that is sent as JSON. */
  handle(request: AdminRequest<object>): unknown
}

function route<Given extends object>(
  method: Method,
  path: string,
  fields: NoInfer<OptionKinds<Given>>,
  handle: (request: AdminRequest<Given>) => unknown,
): AdminRoute {
  return { method, path, fields, handle }
}

/** The routes of the admin port that act on one broker or cluster. */
export const brokerRoutes: readonly AdminRoute[] = [
  route('POST', '/reset', RESET, ({ broker, given }) => broker.reset(given)),
  route<{ topics: NewTopic[] }>(
    'POST',
    '/topics',
    { topics: required(TOPICS) },
    ({ broker, given }) => broker.createTopics(given.topics),
  ),
  route('GET', '/clock', {}, ({ broker }) => ({ nowMs: broker.clock.now() })),
  route('POST', '/clock/freeze', {}, ({ broker }) => broker.clock.freeze()),
  route('POST', '/clock/resume', {}, ({ broker }) => broker.clock.resume()),
  route('POST', '/clock/reset', {}, ({ broker }) => broker.clock.reset()),
  route<{ duration: string }>(
    'POST',
    '/clock/advance',
    { duration: ANYTHING },
    async ({ broker, given }) => {
      await broker.clock.advance(given.duration)
      return { nowMs: broker.clock.now() }
    },
  ),
  route('GET', '/topics/:name/records', READ, async ({ broker, name, given }) =>
    (await broker.records(name, given)).map(shown),
  ),
  route<{ records: string[] }>(
    'POST',
    '/topics/:name/records',
    { records: ANYTHING, ...PRODUCE },
    ({ broker, name, given: { records, ...options } }) =>
      broker.produce(name, records, options).catch((error: unknown) => {
        throw error instanceof KafkaError ? refused(error) : error
      }),
  ),
  route('POST', '/topics/:name/records/wait', WAIT_FOR_RECORDS, async ({ broker, name, given }) =>
    (await broker.waitForRecords(name, given)).map(shown),
  ),
  route<{ state?: GroupState }>(
    'POST',
    '/groups/:name/wait',
    { state: oneOf(...GROUP_STATES), ...WAIT },
    ({ broker, name, given: { state = 'Stable', ...options } }) =>
      broker.waitForGroup(name, state, options),
  ),
  route('POST', '/groups/:name/caught-up', CAUGHT_UP, ({ broker, name, given }) =>
    broker.caughtUp(name, given),
  ),
  route('GET', '/snapshots', {}, ({ snapshots }) => snapshots.list()),
  route<{ name: string }>(
    'POST',
    '/snapshots',
    { name: required(TEXT) },
    ({ broker, snapshots, given }) => snapshots.keep(given.name, single(broker).snapshot()),
  ),
  route('POST', '/snapshots/:name/restore', {}, ({ broker, snapshots, name }) =>
    single(broker).restore(snapshots.find(name)),
  ),
  route('DELETE', '/snapshots/:name', {}, ({ snapshots, name }) => snapshots.forget(name)),
  route('GET', '/nodes', {}, ({ broker }) =>
    RunningKafka.nodesOf(broker).map(({ id, bootstrapServers, status: state }) => {
      return { id, bootstrapServers, state }
    }),
  ),
  ...NODE_ACTIONS.map((action) =>
    route('POST', `/nodes/:name/${action}`, {}, ({ broker, name }) =>
      actOn(RunningKafka.nodesOf(broker), action, name),
    ),
  ),
  route('GET', '/faults', {}, ({ broker }) => broker.faults.log),
  route('DELETE', '/faults', {}, ({ broker }) => broker.faults.clear()),
  route<FaultRule>('POST', '/faults', RULE_FIELDS, ({ broker, given }) => {
    broker.faults.add(withPattern(given))
  }),
  route('GET', '/findings', {}, ({ broker }) =>
    requireCheck('GET /findings', RunningKafka.chaosAndCheckOf(broker)).report(),
  ),
  route('GET', '/chaos', {}, ({ broker }) => {
    const report = broker.chaos()
    if (report === undefined) throw new HttpError(400, 'GET /chaos needs --chaos')
    return report
  }),
  route('GET', '/recorder', {}, ({ broker }) => broker.recorder.toJsonLines()),
  route('DELETE', '/recorder', {}, ({ broker }) => broker.recorder.clear()),
  {
    limits: { bytes: MAX_CALL_BYTES, values: MAX_CALL_VALUES },
    ...route<{ name: string; arguments?: unknown[] }>(
      'POST',
      '/calls',
      { name: required(TEXT), arguments: { is: 'a list', accepts: Array.isArray } },
      ({ broker, given }) => answerCall(broker, given.name, given.arguments ?? []),
    ),
  },
]

function single(kafka: AdministeredKafka): EmbeddedBroker {
  if ('snapshot' in kafka) return kafka
  throw new HttpError(400, 'snapshots need a single broker, not a cluster')
}

/** A `clientId` between slashes is a regular expression. */
function withPattern(rule: FaultRule): FaultRule {
  const { clientId } = rule
  const pattern = typeof clientId === 'string' ? /^\/(.*)\/$/.exec(clientId)?.[1] : undefined
  return pattern === undefined ? rule : { ...rule, clientId: new RegExp(pattern) }
}

function refused(error: KafkaError): Error {
  const isMissing = error.code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  return isMissing ? error : new HttpError('currentOffset' in error ? 409 : 400, error.message)
}

/** Returns a record for a JSON response. `keyJson` and `valueJson` need data with a schema. */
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
