import { ErrorCode, KafkaError } from '#protocol'
import type { ExactObject } from '../../base/json/exact-json.ts'
import { HttpError } from '../../http/http-error.ts'
import type { Method } from '../../http/router.ts'
import { actOn, NODE_ACTIONS } from '../../launch/node-actions.ts'
import type {
  EmbeddedBroker,
  FaultRule,
  GroupOffset,
  GroupState,
  NewTopic,
  ProduceOptions,
} from '../contract/contract.ts'
import { RULE_FIELDS } from '../faults/rule-fields.ts'
import {
  ANYTHING,
  type Kind,
  type OptionKinds,
  oneOf,
  required,
  TEXT,
} from '../options/checked-options.ts'
import {
  CAUGHT_UP,
  CLEAR,
  GROUP_STATES,
  OFFSETS,
  PRODUCE,
  READ,
  RESET,
  WAIT,
  WAIT_FOR_CONSUMER,
  WAIT_FOR_FAULT,
  WAIT_FOR_IDLE,
  WAIT_FOR_RECORDS,
} from '../options/signatures.ts'
import { TOPICS } from '../options/topic-fields.ts'
import { MAX_CALL_BYTES } from '../remote/admin-client.ts'
import { answerCall } from '../remote/calls.ts'
import { coordinatingNode } from '../running/group-offsets.ts'
import { RunningKafka, requireCheck } from '../running/running-kafka.ts'
import type { AdministeredKafka } from './admin-brokers.ts'
import { matcherOf, recordsIn, shown, WHERE } from './admin-records.ts'
import type { KeptSnapshots } from './kept-snapshots.ts'

const MAX_CALL_VALUES = 5_000_000
const LIST: Kind = { is: 'a list', accepts: Array.isArray }
/** The limits of a body with records. */
const LARGE = { bytes: 16 * 1024 * 1024, values: 1_000_000 }

export interface AdminRequest<Given> {
  readonly broker: AdministeredKafka
  readonly snapshots: KeptSnapshots
  /** The topic, group, node, snapshot or fault rule in the path. */
  readonly name: string
  /** The checked input of the request: the query of a GET, or the body of any other request. */
  readonly given: Given
  /** Parses the body again, with all numbers as they were written. */
  exact(): ExactObject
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
  limits?: AdminRoute['limits'],
): AdminRoute {
  return { method, path, fields, handle, limits }
}

/** The routes of the admin port that act on one broker or cluster. */
export const brokerRoutes: readonly AdminRoute[] = [
  route('POST', '/reset', RESET, ({ broker, given }) => broker.reset(given)),
  route('DELETE', '/records', CLEAR, ({ broker, given }) => broker.clearRecords(given)),
  route('POST', '/idle/wait', WAIT_FOR_IDLE, ({ broker, given }) => broker.waitForIdle(given)),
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
    shown(await broker.records(name, given)),
  ),
  route<{ records: unknown[] } & ProduceOptions>(
    'POST',
    '/topics/:name/records',
    { records: required(LIST), ...PRODUCE },
    ({ broker, name, given: { records, ...options }, exact }) =>
      broker.produce(name, recordsIn(records, exact()), options).catch((error: unknown) => {
        throw error instanceof KafkaError ? refused(error) : error
      }),
    LARGE,
  ),
  route(
    'POST',
    '/topics/:name/records/wait',
    { where: WHERE, ...WAIT_FOR_RECORDS },
    async ({ broker, name, given, exact }) => {
      const where = matcherOf(Object(exact()['where']))
      return shown(await broker.waitForRecords(name, { ...given, where }))
    },
    LARGE,
  ),
  route('POST', '/topics/:name/consumers/wait', WAIT_FOR_CONSUMER, ({ broker, name, given }) =>
    broker.waitForConsumer(name, given),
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
  route('GET', '/groups/:name/offsets', {}, ({ broker, name }) => broker.groupOffsets(name)),
  route<{ offsets: GroupOffset[] }>(
    'POST',
    '/groups/:name/offsets',
    { offsets: OFFSETS },
    ({ broker, name, given }) => broker.setGroupOffsets(name, given.offsets),
  ),
  route('GET', '/groups/:name/coordinator', {}, async ({ broker, name }) => {
    const { brokerId } = await coordinatingNode(RunningKafka.viewOf(broker), name)
    return shownNodes(broker).find(({ id }) => id === brokerId)
  }),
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
  route('GET', '/nodes', {}, ({ broker }) => shownNodes(broker)),
  ...NODE_ACTIONS.map((action) =>
    route('POST', `/nodes/:name/${action}`, {}, ({ broker, name }) =>
      actOn(RunningKafka.nodesOf(broker), action, name),
    ),
  ),
  route('GET', '/faults', {}, ({ broker }) => broker.faults.log),
  route('DELETE', '/faults', {}, ({ broker }) => broker.faults.clear()),
  route<FaultRule>('POST', '/faults', RULE_FIELDS, ({ broker, given }) => {
    broker.faults.add(withPattern(given))
    return { rule: RunningKafka.faultsOf(broker).lastNumber }
  }),
  route('POST', '/faults/:name/wait', WAIT_FOR_FAULT, ({ broker, name, given }) =>
    broker.waitForFault(RunningKafka.faultsOf(broker).find(name), given),
  ),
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
  route<{ name: string; arguments?: unknown[] }>(
    'POST',
    '/calls',
    { name: required(TEXT), arguments: LIST },
    ({ broker, given }) => answerCall(broker, given.name, given.arguments ?? []),
    { bytes: MAX_CALL_BYTES, values: MAX_CALL_VALUES },
  ),
]

function shownNodes(kafka: AdministeredKafka) {
  return RunningKafka.nodesOf(kafka).map(({ id, bootstrapServers, status: state }) => {
    return { id, bootstrapServers, state }
  })
}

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
