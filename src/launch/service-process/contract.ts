// What a broker and the process of its services say to each other.

import type { AclImage, ClientQuotaImage } from '../../broker/metadata/image.ts'
import type { Charge } from '../../broker/quota/client-quotas.ts'
import type { Setting } from '../../config/config-error.ts'
import type { Machine } from '../../config/node-memory.ts'
import type { ClockState } from '../../env/controllable/clock.ts'
import type { PrivateAddress } from '../../env/node/process/private-port.ts'
import type { Metric, Restoring } from '../../services/service.ts'
import type { ListenerUsers } from '../local-broker.ts'
import type { Service, ServiceUrls } from '../table.ts'

export const RELAY_LABEL_BYTES = 256

/** The entries that are new or different. A removed one has the value undefined. */
export type MapChanges<Value> = readonly (readonly [key: string, value: Value | undefined])[]

export interface MetadataChanges {
  readonly acls: MapChanges<AclImage>
  readonly clientQuotas: MapChanges<ClientQuotaImage>
  readonly brokerConfigs: MapChanges<ReadonlyMap<string, string>>
  readonly topics: MapChanges<true>
  readonly incarnationId: string | undefined
}

/** The broker's state that services read synchronously, so that their process needs a copy. */
export interface BrokerState {
  /** The changes to the metadata since the last state, or undefined if there are none. */
  readonly metadata: MetadataChanges | undefined
  /** The changes to the users since the last state, or undefined if no listener has SASL. */
  readonly users: MapChanges<true> | undefined
  readonly whyNotReady: readonly string[]
  readonly logLevel: string
  /** Whether `ottla cluster` or a test has isolated the node. */
  readonly isCut: boolean
  /** See `NodeMemory.roomForServices`. */
  readonly roomBytes: number
}

export interface Start {
  readonly names: readonly Service['name'][]
  readonly machine: Machine | undefined
  readonly settings: readonly Setting[]
  readonly host: string
  readonly address: PrivateAddress
  readonly state: BrokerState
  /** The state of the test clock, or undefined if the node runs on the machine's clock. */
  readonly clock: ClockState | undefined
}

export interface ResourceUse {
  readonly residentBytes: number
  readonly cpuSeconds: number
}

export interface ServiceFunctions {
  /** Loads the code, while the broker is still starting. */
  load(names: readonly Service['name'][]): void
  start(start: Start): Promise<ServiceUrls>
  update(state: BrokerState): void
  ping(): ResourceUse
  /** Adds what the broker's Kafka clients have used of their quotas. */
  charge(charges: readonly Charge[]): void
  /** Follows the broker's test clock. Resolves to the delay of the next timer. */
  followClock(state: ClockState): Promise<number>
  /** Opens the port for relayed connections, whose label is a `RelayedClient` in padded JSON. */
  relayAddress(): Promise<PrivateAddress>
  hasHadClient(): boolean
  metrics(): Promise<readonly Metric[]>
  restored(how: Restoring): Promise<void>
  declared(): Promise<void>
  close(): Promise<void>
  exit(): void
}

export interface BrokerFunctions extends ListenerUsers {
  /** Adds what the users of the services have used of their quotas. */
  charge(charges: readonly Charge[]): void
  log(level: LogLevel, fieldsAsJson: string, message: string): void
  /** Emits a warning of the process in the broker's process, whose standard error users see. */
  warn(message: string): void
}

export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error'

/** Returns the differences of two maps. Values are compared by identity, as they never change. */
export function changesOf<Value>(
  before: ReadonlyMap<string, Value> | undefined,
  after: ReadonlyMap<string, Value>,
): MapChanges<Value> {
  if (before === after) return []
  const changes: [string, Value | undefined][] = []
  for (const [key, value] of after) if (before?.get(key) !== value) changes.push([key, value])
  for (const key of before?.keys() ?? []) if (!after.has(key)) changes.push([key, undefined])
  return changes
}

/** Returns a new map, or the same one if there are no changes. */
export function withChanges<Value>(
  map: ReadonlyMap<string, Value>,
  changes: MapChanges<Value>,
): ReadonlyMap<string, Value> {
  if (changes.length === 0) return map
  const changed = new Map(map)
  for (const [key, value] of changes) {
    if (value === undefined) changed.delete(key)
    else changed.set(key, value)
  }
  return changed
}
