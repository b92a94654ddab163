// The parameters of each method of the test API. A method without a row here fails to compile.

import type * as Api from '../contract/contract.ts'
import {
  ANYTHING,
  BYTES,
  COUNT,
  COUNT_OR_DIGITS,
  checkOptions,
  checkValue,
  either,
  FLAG,
  FUNCTION,
  type Kind,
  listOf,
  NUMBER,
  OBJECT,
  type OptionKinds,
  objectOf,
  oneOf,
  required,
  TEXT,
} from './checked-options.ts'
import { TOPICS } from './topic-fields.ts'

interface Signature {
  /** The parameters in order, by their names. */
  readonly takes: Readonly<Record<string, Kind>>
  /** True for a method that throws. The others return a promise, and reject. */
  readonly isSync?: boolean
  /** True for a method that works as a hook of a test runner, which passes its own arguments. */
  readonly mayBeHook?: boolean
}

/** A signature for each method but `close`, where a refusal would keep the process alive. */
type Signatures<Target> = {
  readonly [Name in keyof Target as Target[Name] extends (...given: never) => unknown
    ? Exclude<Name, 'close' | symbol>
    : never]: Signature
}

const NAME = required(TEXT)
const TIME: Kind = { ...COUNT, is: 'milliseconds since 1970' }
const NOTHING: Signature = { takes: {}, mayBeHook: true }
const NOTHING_SYNC: Signature = { ...NOTHING, isSync: true }
const UNLIMITED: Kind = { is: 'Infinity', accepts: (value) => value === Number.POSITIVE_INFINITY }

export const GROUP_STATES: readonly Api.GroupState[] = [
  'Empty',
  'PreparingRebalance',
  'CompletingRebalance',
  'Stable',
  'Dead',
]

export const WAIT: OptionKinds<Api.WaitOptions> = { timeoutMs: NUMBER }
export const CAUGHT_UP = { ...WAIT, topic: TEXT }
export const READ: OptionKinds<Api.ReadOptions> = {
  partition: COUNT_OR_DIGITS,
  isolationLevel: oneOf('read_committed', 'read_uncommitted'),
  limit: either(UNLIMITED, COUNT_OR_DIGITS, COUNT.is),
}
export const WAIT_FOR_RECORDS = { count: COUNT_OR_DIGITS, ...READ, ...WAIT }
const IGNORED = listOf('groups or client ids', TEXT)
export const WAIT_FOR_CONSUMER: OptionKinds<Api.WaitForConsumerOptions> = {
  partition: COUNT_OR_DIGITS,
  ignore: IGNORED,
  waitForFetch: FLAG,
  ...WAIT,
}
export const WAIT_FOR_IDLE: OptionKinds<Api.WaitForIdleOptions> = {
  topics: listOf('topics', TEXT),
  ignore: IGNORED,
  waitForCommits: FLAG,
  quietMs: COUNT,
  ...WAIT,
}
export const WAIT_FOR_FAULT: OptionKinds<Api.WaitForFaultOptions> = { count: COUNT, ...WAIT }
export const CLEAR: OptionKinds<Api.ClearRecordsOptions> = {
  keep: listOf('topics', TEXT),
  ...WAIT_FOR_IDLE,
}
export const RESET: OptionKinds<Api.ResetOptions> = {
  clock: FLAG,
  faults: FLAG,
  recorder: FLAG,
  declared: FLAG,
}

const SCHEMA = either(
  TEXT,
  objectOf<Api.RecordSchema>({
    schema: { is: 'a string or an object', accepts: (it) => TEXT.accepts(it) || Object(it) === it },
    type: {
      ...oneOf('AVRO', 'PROTOBUF', 'JSON'),
      is: "'AVRO', 'PROTOBUF' or 'JSON' (the schema itself belongs in { schema })",
    },
    references: listOf(
      '{ name, subject, version }',
      objectOf({ name: NAME, subject: NAME, version: required(NUMBER) }),
    ),
    subject: TEXT,
    version: COUNT,
    messageName: TEXT,
  }),
  'a string or an object',
)
export const PRODUCE: OptionKinds<Api.ProduceOptions> = {
  keySchema: SCHEMA,
  valueSchema: SCHEMA,
  waitForConsumers: FLAG,
}
const GET: OptionKinds<Api.GetOptions> = { asOf: TIME, keySchema: SCHEMA }
const KEY = required({ is: 'a key', accepts: (value) => value !== undefined && value !== null })
const FAULT = required({
  is: 'what faults.add returns',
  accepts: (value) => FUNCTION.accepts(Object(value).remove) && COUNT.accepts(Object(value).fired),
})

export const OFFSETS = required(
  listOf(
    '{ topic, partition, offset }',
    objectOf<Api.GroupOffset>({
      topic: NAME,
      partition: required(COUNT_OR_DIGITS),
      offset: required(COUNT_OR_DIGITS),
    }),
  ),
)
const COORDINATOR_OF: Signature = { takes: { groupId: NAME, options: objectOf(WAIT) } }

const CONTROLS: Signatures<
  Api.BrokerControls & Api.TestIsolation & Api.IdleWait & Api.FaultWait & Api.GroupOffsets
> = {
  createTopics: { takes: { topics: required(TOPICS) } },
  reset: { takes: { options: objectOf(RESET) }, mayBeHook: true },
  clearRecords: { takes: { options: objectOf(CLEAR) }, mayBeHook: true },
  produce: {
    takes: {
      topic: NAME,
      // The records are checked as they are encoded.
      records: required({ is: 'a list', accepts: Array.isArray }),
      options: objectOf(PRODUCE),
    },
  },
  records: { takes: { topic: NAME, options: objectOf(READ) } },
  get: { takes: { topic: NAME, key: KEY, options: objectOf(GET) } },
  history: {
    takes: {
      topic: NAME,
      key: KEY,
      options: objectOf<Api.HistoryOptions>({ ...GET, fromOffset: COUNT, limit: COUNT }),
    },
  },
  waitForRecords: {
    takes: {
      topic: NAME,
      options: objectOf<Api.WaitForRecordsOptions>({ where: FUNCTION, ...WAIT_FOR_RECORDS }),
    },
  },
  waitForGroup: {
    takes: { groupId: NAME, state: required(oneOf(...GROUP_STATES)), options: objectOf(WAIT) },
  },
  waitForConsumer: { takes: { topic: NAME, options: objectOf(WAIT_FOR_CONSUMER) } },
  waitForIdle: { takes: { options: objectOf(WAIT_FOR_IDLE) }, mayBeHook: true },
  waitForFault: { takes: { fault: FAULT, options: objectOf(WAIT_FOR_FAULT) } },
  caughtUp: { takes: { groupId: NAME, options: objectOf(CAUGHT_UP) } },
  groupOffsets: { takes: { groupId: NAME } },
  setGroupOffsets: { takes: { groupId: NAME, offsets: OFFSETS } },
}

export const REMOTE: Signatures<Api.RemoteBroker & Api.RemoteParts> = {
  ...CONTROLS,
  coordinatorOf: COORDINATOR_OF,
}

const KAFKA: Signatures<
  Api.EmbeddedKafka &
    Api.Reports &
    Api.TestIsolation &
    Api.IdleWait &
    Api.FaultWait &
    Api.GroupOffsets
> = {
  ...CONTROLS,
  findings: NOTHING,
  neededAcls: NOTHING_SYNC,
  chaos: NOTHING_SYNC,
  explain: NOTHING_SYNC,
  sql: { takes: { query: NAME } },
  on: {
    takes: {
      name: required(oneOf('topicCreated', 'topicDeleted', 'failed', 'closed')),
      listener: required(FUNCTION),
    },
    isSync: true,
  },
}

export const BROKER: Signatures<Api.EmbeddedBroker> = {
  ...KAFKA,
  snapshot: NOTHING_SYNC,
  restore: { takes: { snapshot: required(BYTES) } },
}

const NODE_OR_ID: Kind = {
  is: 'a node of the cluster, or its id',
  accepts: (value) => COUNT.accepts(Object(value).id ?? value),
}
export const CLUSTER: Signatures<Api.EmbeddedCluster> = {
  ...KAFKA,
  leaderOf: { takes: { topic: NAME, partition: COUNT_OR_DIGITS, options: objectOf(WAIT) } },
  coordinatorOf: COORDINATOR_OF,
  moveLeader: {
    takes: { topic: NAME, partition: COUNT_OR_DIGITS, to: NODE_OR_ID, options: objectOf(WAIT) },
  },
}

export const REMOTE_NODE: Signatures<Api.RemoteNode> = {
  stop: NOTHING,
  kill: { takes: { signal: oneOf('SIGKILL') }, mayBeHook: true },
  start: NOTHING,
}

export const NODE: Signatures<Api.EmbeddedNode> = {
  ...REMOTE_NODE,
  isolate: NOTHING_SYNC,
  heal: NOTHING_SYNC,
}

export const CLOCK: Signatures<Api.ResettableClock> = {
  now: NOTHING_SYNC,
  freeze: NOTHING_SYNC,
  resume: NOTHING_SYNC,
  reset: NOTHING,
  // `advance` and `faults.add` check their own argument, to throw the documented `RangeError`.
  advance: { takes: { duration: ANYTHING } },
}

export const FAULTS: Signatures<Api.Faults> = {
  add: { takes: { rule: ANYTHING }, isSync: true },
  clear: NOTHING_SYNC,
}

export const ACTIVE_FAULT: Signatures<Api.ActiveFault> = { remove: NOTHING_SYNC }

export const RECORDER: Signatures<Api.FlightRecorder> = {
  clear: NOTHING_SYNC,
  toJsonLines: NOTHING_SYNC,
}

export const STORED_RECORD: Signatures<Api.StoredRecord> = {
  text: { takes: { part: oneOf('value') }, isSync: true },
  json: { takes: { part: oneOf('key', 'value') }, isSync: true },
}

/** The gateway checks the fields of these methods' arguments. */
export const SUBSCRIPTIONS: Signatures<Api.Subscriptions> = {
  create: { takes: { subscription: required(OBJECT) } },
  list: NOTHING,
  describe: { takes: { name: NAME } },
  change: { takes: { name: NAME, settings: required(OBJECT) } },
  rotate: { takes: { name: NAME, options: OBJECT } },
  pause: { takes: { name: NAME } },
  resume: { takes: { name: NAME } },
  redrive: { takes: { name: NAME } },
  delete: { takes: { name: NAME } },
}

/** Wraps the methods of an object so that they throw a `TypeError` for invalid arguments. */
export function checkingCalls<Target extends object>(
  target: Target,
  signatures: Readonly<Record<string, Signature>>,
): Target {
  for (const [name, signature] of Object.entries(signatures)) {
    const method: (...given: unknown[]) => unknown = Object(target)[name]
    function checked(this: unknown, ...given: unknown[]): unknown {
      const isHook = signature.mayBeHook && isContextOfHook(given[0])
      return method.apply(this, isHook ? [] : checkedArguments(name, signature.takes, given))
    }
    async function rejecting(this: unknown, ...given: unknown[]): Promise<unknown> {
      return checked.apply(this, given)
    }
    const value = signature.isSync ? checked : rejecting
    Object.defineProperty(target, name, { value, writable: true, configurable: true })
  }
  return target
}

/** Checks and returns a call's arguments, without the extras that `Array.map` passes. */
export function checkedArguments<Given extends readonly unknown[]>(
  call: string,
  takes: Signature['takes'],
  given: Given,
): Given {
  const parameters = Object.entries(takes)
  const meant = isFromMap(given) ? given.slice(0, Math.min(1, parameters.length)) : given
  if (meant.slice(parameters.length).some((each) => each !== undefined)) {
    const names = parameters.map(([name]) => name).join(', ')
    throw new TypeError(`${call}(${names}) takes no ${names === '' ? '' : 'further '}arguments`)
  }
  parameters.forEach(([name, kind], index) => {
    const value = meant[index]
    if (name !== 'options' || kind.fields === undefined) checkValue(`${call}: ${name}`, value, kind)
    else if (value !== undefined) checkOptions(call, value, kind.fields)
  })
  // The cast is safe, since only optional arguments were left out.
  return meant as Given
}

/** Recognises the arguments of `topics.map(method)` and `Array.from({ length }, method)`. */
function isFromMap([item, index, list]: readonly unknown[]): boolean {
  return typeof index === 'number' && (Array.isArray(list) ? list[index] : list) === item
}

/** Recognises the argument that Vitest, `node:test`, AVA, Mocha or Jest passes to a hook. */
function isContextOfHook(value: unknown): boolean {
  const { task, tasks, diagnostic, title } = Object(value)
  return (
    value === null ||
    typeof value === 'function' ||
    (task ?? tasks ?? diagnostic ?? title) !== undefined
  )
}
