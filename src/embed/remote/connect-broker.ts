import { once } from '../../base/once.ts'
import { NodeClock } from '../../env/node/clock.ts'
import { keptAlive } from '../../env/node/process/kept-alive.ts'
import { environmentVariables } from '../../env/node/process/variables.ts'
import { PauseAwareClock } from '../../env/pause-aware-clock.ts'
import { NotYet } from '../../env/until.ts'
import type * as Api from '../contract/contract.ts'
import { requireWellFormed } from '../faults/rule-fields.ts'
import {
  ACTIVE_FAULT,
  CLOCK,
  checkingCalls,
  FAULTS,
  RECORDER,
  REMOTE,
  REMOTE_NODE,
} from '../options/signatures.ts'
import { bytesOf, withPlainDataEncoded } from '../records/new-records.ts'
import { DecodedRecord } from '../records/stored-record.ts'
import { WAIT_FOR_NO_RECORD, type WaitForNoRecord } from '../waits/idle-rule.ts'
import { type Probes, Waits } from '../waits/waits.ts'
import { AdminClient } from './admin-client.ts'
import { OwnWorker } from './own-worker.ts'
import { addressesOf } from './remote-addresses.ts'

type Connected = Api.RemoteBroker &
  Api.TestIsolation &
  Api.IdleWait &
  Api.FaultWait &
  Api.GroupOffsets &
  Api.RemoteParts

const NO_URL =
  'connectBroker: OTTLA_ADMIN_URL is not set. Run the tests under `ottla run --admin-port 0`, use the global setup ottla/vitest-setup or ottla/jest, or pass { adminUrl }.'

/** Returns the controls of the broker behind an admin port. The options must be checked. */
export async function connectTo(options: Api.ConnectBrokerOptions): Promise<Connected> {
  const { adminUrl: givenUrl = environmentVariables()['OTTLA_ADMIN_URL'], newBroker } = options
  if (!givenUrl) throw new Error(NO_URL)
  if (!/^https?:\/\//.test(givenUrl) || !URL.canParse(givenUrl)) {
    throw new TypeError('connectBroker: adminUrl must be a URL such as http://127.0.0.1:9644')
  }
  const adminUrl = newBroker
    ? await new AdminClient(givenUrl, options).addBroker(newBroker)
    : givenUrl
  const admin = new AdminClient(adminUrl, options)
  const described = await admin.call('describe')
  if (!described.knowsUnrest) {
    if (newBroker) await admin.removeBroker()
    admin.close()
    throw new Error(
      `connectBroker: the broker at ${new URL(givenUrl).origin} is older than Ottla 0.8.0; upgrade it`,
    )
  }
  const worker = await OwnWorker.join(admin)
  const nodes = (described.nodes ?? []).map((node) => nodeOf(admin, node))
  const probes = probesOf(admin, worker)
  const waits = new Waits(new PauseAwareClock(new NodeClock()), probes)
  const close = once(async () => {
    // A shared broker may have ended first, and then has no workers to tell apart.
    const leaving = newBroker ? admin.removeBroker() : Promise.allSettled([worker?.leave()])
    admin.close()
    await leaving
  })
  const broker: Connected = {
    adminUrl,
    ...addressesOf(described, adminUrl),
    nodes,
    clusterId: described.clusterId,
    clock: checkingCalls(clockOf(admin), CLOCK),
    faults: checkingCalls(faultsOf(admin), FAULTS),
    recorder: checkingCalls(recorderOf(admin), RECORDER),
    createTopics: (topics) => admin.call('createTopics', topics),
    groupOffsets: (groupId) => admin.call('groupOffsets', groupId),
    setGroupOffsets: (...given) => admin.call('setGroupOffsets', ...given),
    async coordinatorOf(...given) {
      const nodeId = await admin.call('coordinatorOf', ...given)
      return nodes.find(({ id }) => id === nodeId)!
    },
    async reset(how?: Api.ResetOptions) {
      if (worker) await keptAlive(worker.requireAlone('reset'))
      await admin.call('reset', how)
    },
    waitForRecords: (...given) => keptAlive(waits.forRecords(...given)),
    waitForGroup: (...given) => keptAlive(waits.forGroup(...given)),
    waitForConsumer: (...given) => keptAlive(waits.forConsumer(...given)),
    waitForFault: (...given) => keptAlive(waits.forFault(...given)),
    caughtUp: (...given) => keptAlive(waits.caughtUp(...given)),
    close,
    [Symbol.asyncDispose]: close,
    ...recordsOf(admin, waits, worker),
  }
  return checkingCalls(broker, REMOTE)
}

function nodeOf(
  admin: AdminClient,
  node: Pick<Api.RemoteNode, 'id' | 'bootstrapServers'>,
): Api.RemoteNode {
  const controls = {
    stop: () => admin.call('nodes.act', node.id, 'stop'),
    kill: () => admin.call('nodes.act', node.id, 'kill'),
    start: () => admin.call('nodes.act', node.id, 'start'),
  }
  return checkingCalls({ ...node, ...controls }, REMOTE_NODE)
}

function recordsOf(
  admin: AdminClient,
  waits: Waits,
  worker: OwnWorker | undefined,
): Pick<Connected, 'clearRecords' | 'waitForIdle' | 'produce' | 'records' | 'get' | 'history'> &
  Record<typeof WAIT_FOR_NO_RECORD, WaitForNoRecord> {
  const keyOf = (key: unknown, options?: Api.GetOptions) =>
    options?.keySchema ? key : bytesOf(key)
  // Records are stored in the order of the calls, even if the test does not await them.
  let produced: Promise<unknown> = Promise.resolve()
  return {
    produce(topic, records, options = {}) {
      const encoded = withPlainDataEncoded(records, options)
      const producing = produced
        .then(() => worker?.use([topic]))
        .then(() => admin.call('produce', topic, encoded, options))
      produced = Promise.allSettled([producing])
      return producing
    },
    clearRecords: (options) => keptAlive(produced.then(() => waits.clearRecords(options))),
    waitForIdle: (options) => keptAlive(produced.then(() => waits.forIdle(options))),
    [WAIT_FOR_NO_RECORD]: (...given) => keptAlive(produced.then(() => waits.forNoRecord(...given))),
    records: async (...given) => (await admin.call('records', ...given)).map(DecodedRecord.ofSent),
    async get(topic, key, options) {
      const record = await admin.call('get', topic, keyOf(key, options), options)
      return record && DecodedRecord.ofSent(record)
    },
    history: async (topic, key, options) =>
      (await admin.call('history', topic, keyOf(key, options), options)).map(DecodedRecord.ofSent),
  }
}

function probesOf(admin: AdminClient, worker: OwnWorker | undefined): Probes {
  const orNotYet = <Value>(found: Value | string) =>
    typeof found === 'string' ? new NotYet(found) : found
  return {
    async topic(...given) {
      const state = orNotYet(await admin.call('probes.topic', ...given))
      if (state instanceof NotYet) return state
      return { ...state, records: state.records.map(DecodedRecord.ofSent), text: () => state.text }
    },
    group: async (...given) => orNotYet(await admin.call('probes.group', ...given)),
    consumer: async (...given) => orNotYet(await admin.call('probes.consumer', ...given)),
    unrest: (...given) => admin.call('probes.unrest', ...given),
    async clear(options) {
      const allowed = await worker?.requireAlone('clearRecords', options)
      return orNotYet(await admin.call('probes.clear', options, allowed))
    },
    caughtUp: async (...given) => orNotYet(await admin.call('probes.caughtUp', ...given)),
  }
}

function clockOf(admin: AdminClient): Api.ResettableClock {
  return {
    now: () => admin.callSync('clock.now'),
    freeze: () => admin.callSync('clock.freeze'),
    resume: () => admin.callSync('clock.resume'),
    reset: () => admin.call('clock.reset'),
    advance: (duration) => admin.call('clock.advance', duration),
  }
}

function faultsOf(admin: AdminClient): Api.Faults {
  return {
    add(rule: Api.FaultRule) {
      requireWellFormed(rule)
      const id = admin.callSync('faults.add', rule)
      const active = {
        get fired() {
          return admin.callSync('faults.fired', id)
        },
        remove: () => admin.callSync('faults.remove', id),
      }
      return checkingCalls(active, ACTIVE_FAULT)
    },
    clear: () => admin.callSync('faults.clear'),
    get log() {
      return admin.callSync('faults.log')
    },
  }
}

function recorderOf(admin: AdminClient): Api.FlightRecorder {
  return {
    get requests() {
      return admin.callSync('recorder.requests')
    },
    clear: () => admin.callSync('recorder.clear'),
    toJsonLines: () => admin.callSync('recorder.toJsonLines'),
  }
}
