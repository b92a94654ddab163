import { keepNewest } from '../../base/keep-newest.ts'
import { BrokerConfig } from '../../config/broker-config.ts'
import { unpackImage } from '../../env/memory/disk-image.ts'
import { MemoryDisk } from '../../env/memory/memory-disk.ts'
import { NodeClock } from '../../env/node/clock.ts'
import { NodeDisk } from '../../env/node/disk/disk.ts'
import { openObjectStore } from '../../env/node/stores/open-store.ts'
import { warn } from '../../env/node/terminal/warning.ts'
import { PauseAwareClock } from '../../env/pause-aware-clock.ts'
import type { FirstClient } from '../../launch/first-client.ts'
import { LOOPBACK } from '../../launch/node-settings.ts'
import { planCluster } from '../../launch/plan-cluster.ts'
import type { StartBrokerOptions, StartClusterOptions } from '../contract/contract.ts'
import { Instruments } from '../instruments/instruments.ts'
import { loggerOf } from '../options/logger.ts'
import { createGroup, removeMembers } from '../view/groups.ts'
import { nodeInitOf, readInitOption } from './init-option.ts'
import { librarySpec } from './library-spec.ts'
import { NodesHere } from './nodes-here.ts'
import { onlyMemory, prepareGroups, RunningBroker } from './running-broker.ts'
import { RunningCluster } from './running-cluster.ts'
import type { KafkaParts } from './running-kafka.ts'

/** The latest notices, so that a suite that starts a broker for each test gets each of them once. */
const noticed = new Set<string>()
const REMEMBERED_NOTICES = 100

/** Starts a cluster if `brokers` is given, and else a broker. The options must be checked. */
export async function startKafka(
  options: StartBrokerOptions & StartClusterOptions,
  firstClient: FirstClient | undefined,
): Promise<RunningBroker | RunningCluster> {
  const parts = await startParts(options, firstClient)
  return options.brokers === undefined ? new RunningBroker(parts) : new RunningCluster(parts)
}

/** Starts the nodes that the options describe, and resolves when they are ready. */
export async function startParts(
  options: StartBrokerOptions & StartClusterOptions,
  firstClient?: FirstClient,
): Promise<KafkaParts> {
  const { snapshot, storage = 'memory', topics = [], groups = [] } = options
  if (snapshot !== undefined && storage !== 'memory') throw onlyMemory()
  const logger = loggerOf(options)
  const init = options.init === undefined ? undefined : await readInitOption(options.init, logger)
  const users = init?.withUsers(options.users ?? []) ?? options.users ?? []
  const spec = await librarySpec({ ...options, users }, init)
  const plan = await planCluster(spec)
  for (const note of plan.notes) {
    logger.warn({}, note)
    notice(`${spec.entry.name}: ${note.replace(/^warning: /, '')}`)
  }
  const isCluster = plan.whole !== undefined
  // Time at a breakpoint counts neither for waits nor for sessions.
  const clock = new PauseAwareClock(new NodeClock())
  const { seed, recordedRequests } = options
  const instruments = new Instruments(clock, {
    seed,
    recordedRequests,
    sparesNodes: isCluster,
    shortensIdleFetches: true,
  })
  await instruments.configure(new BrokerConfig(plan.nodes[0]!.settings))
  const newDisk = () =>
    storage === 'memory' ? new MemoryDisk(snapshot && unpackImage(snapshot)) : new NodeDisk()
  const here = new NodesHere(plan, {
    instruments,
    firstClient,
    earlyPorts: undefined,
    hasServiceProcess: false,
    isControlled: true,
    // A restore holds the clients of a single broker too.
    declares: groups.length > 0 || !isCluster,
    init: init && nodeInitOf(init),
    warn,
    notice,
    ofNode: ({ id }) => ({
      logger: isCluster ? logger.child({ node: id }) : logger,
      broker: { openObjectStore },
      findCluster: async () => undefined,
      diskFor: (last) => last ?? newDisk(),
      changed: () => {},
    }),
  })
  await here.start(async () => {
    if (!isCluster) await prepareGroups(here.view)
    if (snapshot !== undefined) await removeMembers(here.view)
    for (const group of groups) await createGroup(here.view, group)
  })
  await here.startRegistry(instruments.http)
  instruments.chaosAndCheck?.begin({ hasAllNodes: isCluster })
  const access = { ca: spec.certificate?.certificate, user: users[0] }
  const host = spec.host ?? LOOPBACK
  return { here, instruments, host, access, declared: { topics, groups, init } }
}

function notice(text: string): void {
  if (!noticed.has(text)) warn(text)
  keepNewest(noticed.add(text), REMEMBERED_NOTICES)
}
