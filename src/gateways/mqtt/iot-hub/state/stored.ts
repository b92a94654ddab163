/** The values in the topic of devices, as docs/formats/device-format.md has them. */
import type { JsonObject } from '../../../../base/json/json.ts'
import type { Principal } from '../../../../security/principal.ts'
import type { Cursor } from '../../../../services/state/follower.ts'

/** The version of stored values and of calls between nodes. A node ignores other versions. */
const FORMAT_VERSION = 1

export interface Device {
  /** Tells the device from a deleted one with the same id, whose twin and session may remain. */
  readonly generationId: string
  readonly etag: string
  readonly status: 'enabled' | 'disabled'
  readonly statusReason: string | null
  readonly createdAtMs: number
  /** Both keys are in Base64. */
  readonly primaryKey: string
  readonly secondaryKey: string
  /** The device's owner, with whose ACLs and quotas the device acts. */
  readonly creator: Principal & { readonly address: string }
  /** The end of the command topic when the device was created. Earlier commands are ignored. */
  readonly commandsFrom: Cursor
}

/** Identifies the hub of one node, from one start to its end. */
export interface Holder {
  readonly nodeId: number
  readonly incarnation: string
}

export interface DeviceSession {
  readonly generationId: string
  /** The device's current connection. It stays stored if its node is killed. */
  readonly connection: (Holder & { readonly id: number }) | null
  readonly changedAtMs: number
  /** Whether the subscriptions outlive the connection. */
  readonly isPersistent: boolean
  readonly subscriptions: readonly (readonly [filter: string, qos: 0 | 1])[]
  /** The commands before this position are completed. */
  readonly completed: Cursor | null
  /** How many commands could not be delivered. */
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
  /** The version counts all changes of the twin. */
  readonly version: number
  /** The etag counts only the changes by back ends. */
  readonly etag: number
  readonly tags: JsonObject
  readonly desired: TwinSection
  readonly reported: TwinSection
  /** The patch to send the device, or null if the last change left desired properties alone. */
  readonly notification: JsonObject | null
}

/** The CA that devices trust, whose key is thrown away, and the certificate that it has signed. */
export interface Authority {
  /** The two certificates and the key are in PEM. */
  readonly certificate: string
  readonly serverCertificate: string
  readonly serverKey: string
  /** The hosts in `serverCertificate`, which all nodes use. */
  readonly names: readonly string[]
}

/** The type of the stored value for each kind of key. The kind is the key's first part. */
export interface StoredValues {
  readonly device: Device
  readonly session: DeviceSession
  readonly twin: Twin
  readonly authority: Authority
}

export function encodeStored(value: object): Buffer {
  return Buffer.from(JSON.stringify({ formatVersion: FORMAT_VERSION, ...value }))
}

/** Parses a stored value. Returns undefined for a tombstone, and for another format version. */
export function decodeStored<Value>(bytes: Buffer | null | undefined): Value | undefined {
  if (!bytes) return undefined
  try {
    const { formatVersion, ...value } = JSON.parse(bytes.toString())
    return formatVersion === FORMAT_VERSION ? value : undefined
  } catch {
    return undefined
  }
}
