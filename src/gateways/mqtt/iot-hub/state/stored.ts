/** The values in the topic of devices, as docs/formats/device-format.md has them. */
import type { JsonObject } from '../../../../base/json/json.ts'
import type { Principal } from '../../../../security/principal.ts'
import type { Cursor } from '../../../../services/state/follower.ts'

/** Of stored values and of calls between nodes. A node ignores those of another. */
const FORMAT_VERSION = 1

export interface Device {
  /** Tells it from a deleted device with the same id, whose twin and session are not its own. */
  readonly generationId: string
  readonly etag: string
  readonly status: 'enabled' | 'disabled'
  readonly statusReason: string | null
  readonly createdAtMs: number
  /** In Base64. */
  readonly primaryKey: string
  readonly secondaryKey: string
  /** Its owner, with whose ACLs and quotas it acts. */
  readonly creator: Principal & { readonly address: string }
  /** Earlier commands were not meant for it. */
  readonly commandsFrom: Cursor
}

/** One run of the hub on a node. */
export interface Holder {
  readonly nodeId: number
  readonly incarnation: string
}

export interface DeviceSession {
  readonly generationId: string
  /** Remains if its node is killed. */
  readonly connection: (Holder & { readonly id: number }) | null
  readonly changedAtMs: number
  /** Whether the subscriptions outlive the connection. */
  readonly isPersistent: boolean
  readonly subscriptions: readonly (readonly [filter: string, qos: 0 | 1])[]
  /** The commands before it are completed. */
  readonly completed: Cursor | null
  /** How many of them could not be delivered. */
  readonly dropped?: number | undefined
  /** The model of IoT Plug and Play that the device has announced. */
  readonly modelId: string
}

export interface TwinSection {
  readonly values: JsonObject
  readonly metadata: JsonObject
  readonly version: number
}

export interface Twin {
  readonly generationId: string
  /** Counts all changes. */
  readonly version: number
  /** Counts the changes by back ends. */
  readonly etag: number
  readonly tags: JsonObject
  readonly desired: TwinSection
  readonly reported: TwinSection
  /** What the device is told of this change, if it has changed desired properties. */
  readonly notification: JsonObject | null
}

/** The CA that devices trust, whose key nobody has, and what it has signed. */
export interface Authority {
  /** These three are PEM. */
  readonly certificate: string
  readonly serverCertificate: string
  readonly serverKey: string
  /** The hosts in `serverCertificate`, which all nodes use. */
  readonly names: readonly string[]
}

/** By the first part of the key. */
export interface StoredValues {
  readonly device: Device
  readonly session: DeviceSession
  readonly twin: Twin
  readonly authority: Authority
}

export function encoded(value: object): Buffer {
  return Buffer.from(JSON.stringify({ formatVersion: FORMAT_VERSION, ...value }))
}

/** Undefined for a tombstone, and for what no node of this version has written. */
export function decoded<Value>(bytes: Buffer | null | undefined): Value | undefined {
  if (!bytes) return undefined
  try {
    const { formatVersion, ...value } = JSON.parse(bytes.toString())
    return formatVersion === FORMAT_VERSION ? value : undefined
  } catch {
    return undefined
  }
}
