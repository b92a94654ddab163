// What `connectBroker` asks of the admin port. The next release must still answer each call.
import { hostPort } from '../../base/host-port.ts'
import { keepNewest } from '../../base/keep-newest.ts'
import { NotYet } from '../../env/until.ts'
import { listenerForUsers } from '../../launch/access-rule.ts'
import type {
  ActiveFault,
  ClearRecordsOptions,
  EmbeddedKafka,
  EmbeddedNode,
  FaultRule,
  GroupOffsets,
  StoredRecord,
  WaitOptions,
} from '../contract/contract.ts'
import { DecodedRecord } from '../records/stored-record.ts'
import { coordinatingNode } from '../running/group-offsets.ts'
import { RunningKafka } from '../running/running-kafka.ts'
import { requireHeapToSend } from '../view/heap-room.ts'
import type { Probes } from '../waits/waits.ts'
import { type SentError, sentError } from './sent-error.ts'
import { tagged, untagged } from './tagged-json.ts'
import { type TestWorker, TestWorkers } from './test-workers.ts'

const NODE_CALLS = ['stop', 'kill', 'start'] as const
const MAX_FAULTS = 10_000
/** The library of 0.8.0 leaves out the calls for which it finds none of these. */
const FEATURES = { knowsWorkers: true, knowsIdle: true, knowsUnrest: true }

/** The rules that callers have added to each broker, by ids that no reset repeats. */
const addedFaults = new WeakMap<EmbeddedKafka, Map<number, ActiveFault>>()
let lastFaultId = 0
const testWorkers = new WeakMap<EmbeddedKafka, TestWorkers>()

export type Calls = ReturnType<typeof callsOf>
export type Answer = { readonly result: unknown } | { readonly error: SentError }

/** Makes a call. Its error is part of the answer, so that the caller can throw the same one. */
export async function answerCall(
  kafka: EmbeddedKafka & GroupOffsets,
  name: string,
  given: readonly unknown[],
): Promise<Answer> {
  const calls = callsOf(kafka)
  if (!Object.hasOwn(calls, name)) throw new TypeError('this release of Ottla has no such call')
  try {
    return { result: tagged(await Reflect.get(calls, name)(...given.map(untagged))) }
  } catch (error) {
    return { error: sentError(error) }
  }
}

function callsOf(kafka: EmbeddedKafka & GroupOffsets) {
  const { clock, faults, recorder } = kafka
  const probes = RunningKafka.probesOf(kafka)
  const added = addedFaults.getOrInsertComputed(kafka, () => new Map())
  const faultOf = (id: number): ActiveFault => {
    const fault = added.get(id)
    if (fault !== undefined) return fault
    throw new RangeError(`the admin port knows only the last ${MAX_FAULTS} fault rules`)
  }
  type Given<Name extends 'records' | 'get' | 'history'> = Parameters<EmbeddedKafka[Name]>
  return {
    describe: () => ({ ...addressesOf(kafka), clusterId: kafka.clusterId, ...FEATURES }),
    ...callsOfGroupsAndNodes(kafka),
    ...callsOfWorkers(kafka),
    createTopics: kafka.createTopics.bind(kafka),
    reset: kafka.reset.bind(kafka),
    produce: kafka.produce.bind(kafka),
    records: async (...given: Given<'records'>) => sent(await kafka.records(...given)),
    history: async (...given: Given<'history'>) => sent(await kafka.history(...given)),
    async get(...given: Given<'get'>) {
      const record = await kafka.get(...given)
      return record && DecodedRecord.toSent(record)
    },
    async 'probes.topic'(...given: Parameters<Probes['topic']>) {
      const state = orComplaint(await probes.topic(...given))
      if (typeof state === 'string') return state
      return { ...state, records: sent(state.records), text: state.text() }
    },
    'probes.group': async (...given: Parameters<Probes['group']>) =>
      orComplaint(await probes.group(...given)),
    'probes.caughtUp': async (...given: Parameters<Probes['caughtUp']>) =>
      orComplaint(await probes.caughtUp(...given)),
    'probes.consumer': async (...given: Parameters<Probes['consumer']>) =>
      orComplaint(await probes.consumer(...given)),
    'probes.unrest': probes.unrest,
    'probes.clear': async (...given: Parameters<Probes['clear']>) =>
      orComplaint(await probes.clear(...given)),
    'clock.now': clock.now,
    'clock.freeze': clock.freeze,
    'clock.resume': clock.resume,
    'clock.reset': clock.reset,
    'clock.advance': clock.advance,
    'faults.add'(rule: FaultRule) {
      keepNewest(added.set(++lastFaultId, faults.add(rule)), MAX_FAULTS)
      return lastFaultId
    },
    'faults.fired': (id: number) => faultOf(id).fired,
    'faults.remove': (id: number) => faultOf(id).remove(),
    'faults.clear': () => faults.clear(),
    'faults.log': () => faults.log,
    'recorder.requests': () => recorder.requests,
    'recorder.clear': () => recorder.clear(),
    'recorder.toJsonLines': () => recorder.toJsonLines(),
  }
}

function callsOfGroupsAndNodes(kafka: EmbeddedKafka & GroupOffsets) {
  return {
    groupOffsets: kafka.groupOffsets.bind(kafka),
    setGroupOffsets: kafka.setGroupOffsets.bind(kafka),
    coordinatorOf: async (groupId: string, options?: WaitOptions) =>
      (await coordinatingNode(RunningKafka.viewOf(kafka), groupId, options)).brokerId,
    async 'nodes.act'(nodeId: number, action: (typeof NODE_CALLS)[number]) {
      const node = RunningKafka.nodesOf(kafka).find(({ id }) => id === nodeId)
      if (node === undefined || !NODE_CALLS.includes(action)) {
        throw new RangeError(`there is no node ${nodeId} to ${action}`)
      }
      await node[action]()
    },
  }
}

function callsOfWorkers(kafka: EmbeddedKafka) {
  const workers = testWorkers.getOrInsertComputed(kafka, () => new TestWorkers())
  return {
    'workers.join': (worker: TestWorker) => workers.join(worker),
    'workers.leave': (id: number) => workers.leave(id),
    'workers.use': (id: number, topics: readonly string[]) => workers.use(id, topics),
    async 'workers.rivals'(name: string, options: ClearRecordsOptions) {
      const { filledTopics } = await import('../waits/clear-records.ts')
      const filled = filledTopics(RunningKafka.viewOf(kafka), options)
      return { filled, rivals: workers.rivals(name, filled) }
    },
  }
}

function sent(records: readonly StoredRecord[]) {
  requireHeapToSend(records)
  return records.map(DecodedRecord.toSent)
}

function orComplaint<Value>(found: Value | NotYet): Value | string {
  return found instanceof NotYet ? found.complaint() : found
}

interface Addresses {
  readonly brokers: string[]
  /** Release 0.8.0 sends none of the following. */
  readonly nodes?: { readonly id: number; readonly bootstrapServers: string }[]
  readonly schemaRegistryUrl?: string | undefined
  readonly registryUrls?: string[] | undefined
  readonly ca?: string | undefined
}

/** A broker in a container is reached at its published port. That of its registry is not known. */
function addressesOf(kafka: EmbeddedKafka): Addresses {
  const all = RunningKafka.nodesOf(kafka)
  const [node, other] = all
  const listener = node?.broker && listenerForUsers(node.broker.context.config)
  const outside = other === undefined ? listener?.published : undefined
  const published = outside && hostPort(outside.host, outside.port)
  const nodes = all.map((it) => ({ id: it.id, bootstrapServers: published ?? it.bootstrapServers }))
  if (published !== undefined) return { brokers: [published], nodes }
  const { brokers, schemaRegistryUrl, ca } = kafka
  const registryUrls = other && all.flatMap((it: EmbeddedNode) => it.schemaRegistryUrl ?? [])
  return { brokers, nodes, schemaRegistryUrl, registryUrls, ca }
}
