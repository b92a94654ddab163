// What a broker and the process of its services say to each other.
import type { AclImage, ClientQuotaImage } from '../../broker/metadata/image.ts'
import type { Charge } from '../../broker/quota/client-quotas.ts'
import type { Setting } from '../../config/config-error.ts'
import type { ClockState } from '../../env/controllable/clock.ts'
import type { PrivateAddress } from '../../env/node/private-port.ts'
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

/** What services read without waiting, so that their process needs a copy of it. */
export interface BrokerState {
  /** Since the last state. Undefined if the metadata is the same. */
  readonly metadata: MetadataChanges | undefined
  /** Since the last state. Undefined if no listener has SASL. */
  readonly users: MapChanges<true> | undefined
  readonly whyNotReady: readonly string[]
  readonly logLevel: string
  /** Whether `ottla cluster` or a test has isolated the node. */
  readonly isCut: boolean
}

export interface Start {
  readonly names: readonly Service['name'][]
  readonly settings: readonly Setting[]
  readonly host: string
  readonly address: PrivateAddress
  readonly state: BrokerState
  /** Undefined unless a test can stop and move the clock. */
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
  /** What Kafka's clients have used of their quotas. */
  charge(charges: readonly Charge[]): void
  /** See `ControllableClock.follow`. */
  followClock(state: ClockState): Promise<number>
  /** Where relayed connections go. Each has its `RelayedClient` as a label, in padded JSON. */
  relayAddress(): Promise<PrivateAddress>
  metrics(): Promise<readonly Metric[]>
  restored(how: Restoring): Promise<void>
  declared(): Promise<void>
  close(): Promise<void>
  exit(): void
}

export interface BrokerFunctions extends ListenerUsers {
  /** What the users of the services have used of their quotas. */
  charge(charges: readonly Charge[]): void
  log(level: LogLevel, fieldsAsJson: string, message: string): void
}

export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error'

/** Values are compared by identity, as the metadata never changes one in place. */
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
