// The entry of the process in which the services of a node run.
import { assert } from '../../base/assert.ts'
import { BrokerConfig } from '../../config/broker-config.ts'
import { MIB } from '../../config/keys/row.ts'
import { PROGRAM_BYTES } from '../../config/memory-budgets.ts'
import type { NodeMemory } from '../../config/node-memory.ts'
import { ControllableClock } from '../../env/controllable/clock.ts'
import { ControllableNetwork } from '../../env/controllable/network.ts'
import { NodeClock } from '../../env/node/clock.ts'
import { keepFreedMemory, trimFreedMemory } from '../../env/node/memory/freed-memory.ts'
import { NodeNetwork } from '../../env/node/net/network.ts'
import {
  joinSupervisor,
  leaveSupervisor,
  resourceUse,
} from '../../env/node/process/guarded-process.ts'
import { openPrivatePort, type PrivatePort } from '../../env/node/process/private-port.ts'
import { NodeRandom } from '../../env/node/random.ts'
import { onWarning } from '../../env/node/terminal/warning.ts'
import { observedHttp } from '../observed-http.ts'
import { type RunningServices, startBesideBroker } from '../service-host.ts'
import { type ServiceRow, type ServiceUrls, serviceNamed } from '../table.ts'
import { Calls } from './calls.ts'
import {
  type BrokerFunctions,
  type BrokerState,
  RELAY_LABEL_BYTES,
  type ServiceFunctions,
  type Start,
} from './contract.ts'
import { sendingLogger } from './log-lines.ts'
import { RemoteBroker } from './remote-broker.ts'

const LIMIT_KEY = 'ottla.services.memory.bytes'
/** Under a lower limit, the garbage of a heap with room could get the process killed. */
const ROOMY_BYTES = 512 * MIB

const machineClock = new NodeClock()
const testClock = new ControllableClock(machineClock)
let logLevel = 'info'
const logger = sendingLogger(
  (...line) => calls.tell('log', ...line),
  () => logLevel,
)
const network = new ControllableNetwork(new NodeNetwork({ logger }))
let broker: RemoteBroker | undefined
let memory: NodeMemory | undefined
let relayPort: Promise<PrivatePort> | undefined
let services: RunningServices | undefined
let hasHadClient = false

function update(state: BrokerState): void {
  logLevel = state.logLevel
  if (state.isCut) network.cut()
  else network.heal()
  broker?.update(state)
  if (memory !== undefined) memory.roomForServices = state.roomBytes
}

async function start({
  names,
  settings,
  machine,
  state,
  clock,
  ...place
}: Start): Promise<ServiceUrls> {
  const config = new BrokerConfig(settings).fitTo(machine)
  memory = config.memory
  broker = new RemoteBroker({ calls, config, clock: machineClock, logger, ...place })
  update(state)
  if (clock !== undefined) await testClock.follow(clock)
  const env = {
    clock: clock === undefined ? machineClock : testClock,
    random: new NodeRandom(),
    network,
    http: observedHttp(() => {
      hasHadClient = true
    }),
    logger,
  }
  services = await startBesideBroker(names, { env, config, clock: machineClock, broker })
  keepFreedMemory()
  trimFreedMemory()
  const limitBytes = config.get(LIMIT_KEY)
  // Pub/Sub and the relays of connectors allocate many large buffers that no pool can reuse.
  const wantsRoom = names.includes('pubsub') || names.includes('connect')
  if (config.memory.roomForServices < Infinity) {
    // Without collections, the garbage of a few large bodies exceeds what the broker leaves.
    const { keepMemoryWithin } = await import('../../env/node/memory/memory-watch.ts')
    keepMemoryWithin({
      boundBytes: () => limitBytes ?? config.memory.roomForServices + PROGRAM_BYTES,
      measured: () => false,
    })
  } else if (wantsRoom && (limitBytes ?? Infinity) >= ROOMY_BYTES) {
    const { keepHeapRoom } = await import('../../env/node/memory/heap-room.ts')
    keepHeapRoom()
  }
  return services.urls
}

function running(): RunningServices {
  assert(services !== undefined, 'the broker asks for its services after their start')
  return services
}

const functions: ServiceFunctions = {
  load: (names) => {
    for (const { load } of names.map<ServiceRow>(serviceNamed)) void load()
  },
  start,
  update,
  ping: resourceUse,
  charge: (charges) => broker?.charge(charges),
  followClock: (state) => testClock.follow(state),
  relayAddress: async () => {
    relayPort ??= openPrivatePort(
      (socket, label) => running().accept?.(socket, JSON.parse(String(label))),
      RELAY_LABEL_BYTES,
    )
    return (await relayPort).address
  },
  hasHadClient: () => hasHadClient || relayPort !== undefined,
  metrics: () => running().metrics(),
  restored: (how) => running().restored(how),
  declared: () => running().declared(),
  close: () => running().close(),
  exit: leaveSupervisor,
}

const calls: Calls<BrokerFunctions, ServiceFunctions> = new Calls(
  joinSupervisor((message) => calls.heard(message)),
  () => functions,
)
onWarning((message) => calls.tell('warn', message))
