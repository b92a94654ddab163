// Divides the memory of a node. All budgets follow from `ottla.memory.bytes` here.
import { GIB, KIB, MIB } from './keys/row.ts'
import type { BrokerKey } from './keys.ts'

export const MEMORY_KEY = 'ottla.memory.bytes'
/** From this bound on, each key has the default of its row. */
export const AMPLE_BYTES = 2 * GIB
/** The pages of Node's own program, which all its processes share. */
const PROGRAM_BYTES = 48 * MIB
/** What a node needs before it has a client, with the part of the program that is in use. */
const IDLE_BYTES = 64 * MIB
const MIN_WORKING_BYTES = 32 * MIB

/** What accumulates, and the memory of one unit, as `bench/heap-at-limits.ts` measures it. */
export const UNIT_BYTES = {
  'ottla.partitions.per.broker.max': 14 * KIB,
  'ottla.groups.max': 2_400,
  'ottla.offsets.memory.max.bytes': 0.65,
  'share group states': 500,
  'ottla.group.memory.max.bytes': 0.65,
  'ottla.producer.ids.max': 500,
  'ottla.transactional.ids.max': 300,
} as const
export type Accumulating = keyof typeof UNIT_BYTES

/**
 * These stay until somebody deletes them, and share one budget. Each may take a part of it. The
 * others have budgets of their own, so that a leak of groups stops no producer.
 */
export const PARTS_OF_SHARED = new Map<Accumulating, number>([
  ['ottla.partitions.per.broker.max', 0.75],
  ['ottla.groups.max', 0.5],
  ['ottla.offsets.memory.max.bytes', 0.5],
  ['share group states', 1],
])
const SHARED = 0.34

/** What a node takes over when another one fails, because it then coordinates more. */
const COORDINATED: readonly string[] = [
  'ottla.groups.max',
  'ottla.offsets.memory.max.bytes',
  'ottla.group.memory.max.bytes',
  'ottla.transactional.ids.max',
] satisfies BrokerKey[]

export const UNREAD_PER_FETCH_BYTE = 2

type Share = readonly [key: BrokerKey, share: number, unitBytes: number]

/** The shares of the working memory. A unit of some keys takes more than a byte, for its copies. */
const OF_BROKER: readonly Share[] = [
  ['queued.max.request.bytes', 0.08, 1.5],
  ['ottla.log.unwritten.max.bytes', 0.04, 1],
  ['replica.fetch.response.max.bytes', 0.03, 3],
  ['log.cleaner.dedupe.buffer.size', 0.12, 1],
  ['ottla.log.index.cache.bytes', 0.02, 1],
  ['ottla.remote.fetch.cache.bytes', 0.04, 1],
  ['ottla.mirror.fetch.max.bytes', 0.02, 1],
  ['ottla.fetch.memory.max.bytes', 0.1, 1.5 * UNREAD_PER_FETCH_BYTE],
  ['ottla.group.memory.max.bytes', 0.03, UNIT_BYTES['ottla.group.memory.max.bytes']],
  ['ottla.producer.ids.max', 0.05, UNIT_BYTES['ottla.producer.ids.max']],
  ['ottla.transactional.ids.max', 0.02, UNIT_BYTES['ottla.transactional.ids.max']],
  // Only a connection with TLS takes that much, and only while it is busy.
  ['max.connections', 0.04, 1.25 * KIB],
]
const POOL = 0.04
/** What no budget has: garbage, threads, and keys that are set higher. */
const SPARE = 1 - SHARED - POOL - OF_BROKER.reduce((sum, [, share]) => sum + share, 0)

/** The shares of the memory of the services. */
const OF_SERVICES: readonly Share[] = [
  ['ottla.webhooks.buffer.bytes', 0.1, 1],
  ['ottla.mqtt.sessions.max.bytes', 0.15, 1],
  ['ottla.mqtt.subscriptions.max.bytes', 0.15, 1],
  ['ottla.mqtt.retained.max.bytes', 0.15, 1],
]

/** What a node does besides serving clients from a disk. */
export interface Duties {
  readonly hasServices: boolean
  readonly isInCluster: boolean
  /** The share of the memory for the logs of `--memory`, or 0. */
  readonly storeShare: number
}

export interface KeyBudget {
  /** The default of the key, unless its row has a lower one. */
  readonly value: number
  readonly unitBytes: number
}

export interface Budgets {
  readonly keys: ReadonlyMap<string, KeyBudget>
  /** The memory of the broker's process. */
  readonly brokerBytes: number
  /** For `PARTS_OF_SHARED`, together with the logs of `--memory`. */
  readonly sharedBytes: number
  readonly spareBytes: number
  /** For free buffers that are kept for reuse. */
  readonly poolBytes: number
  /** The most that a producer's batch may decompress to. */
  readonly decompressedBytes: number
  /** The most threads that check batches. */
  readonly checkThreads: number
}

/** Returns the budgets within a bound. From `AMPLE_BYTES` on, they limit nothing. */
export function budgetsOf(boundBytes: number, duties: Duties): Budgets {
  const servicesBytes = duties.hasServices ? boundBytes / 2 : 0
  const brokerBytes = boundBytes - servicesBytes
  const isAmple = boundBytes >= AMPLE_BYTES
  const allBytes = isAmple ? Infinity : Math.max(MIN_WORKING_BYTES, brokerBytes - IDLE_BYTES)
  const workingBytes = isAmple ? Infinity : allBytes * Math.max(0.25, 1 - duties.storeShare)
  const storeBytes = isAmple ? 0 : allBytes * duties.storeShare
  const sharedBytes = SHARED * workingBytes + storeBytes
  const keys = new Map<string, KeyBudget>()
  const add = (key: BrokerKey | Accumulating, bytes: number, unitBytes = 1) => {
    const share = duties.isInCluster && COORDINATED.includes(key) ? 0.5 : 1
    keys.set(key, { value: Math.floor((share * bytes) / unitBytes), unitBytes })
  }
  for (const [key, share, unitBytes] of OF_BROKER) add(key, share * workingBytes, unitBytes)
  for (const [key, part] of PARTS_OF_SHARED) add(key, part * sharedBytes, UNIT_BYTES[key])
  if (duties.storeShare > 0) add('ottla.storage.memory.max.bytes', isAmple ? Infinity : storeBytes)
  if (duties.hasServices) {
    const bytes = isAmple ? Infinity : servicesBytes
    add('ottla.services.memory.bytes', bytes + PROGRAM_BYTES)
    for (const [key, share, unitBytes] of OF_SERVICES) add(key, share * bytes, unitBytes)
  }
  return {
    keys,
    brokerBytes,
    sharedBytes,
    spareBytes: isAmple
      ? boundBytes - IDLE_BYTES
      : SPARE * workingBytes + (brokerBytes - IDLE_BYTES - workingBytes - storeBytes),
    poolBytes: POOL * workingBytes,
    decompressedBytes: Math.floor(workingBytes / 6),
    checkThreads: Math.floor(workingBytes / (192 * MIB)),
  }
}
