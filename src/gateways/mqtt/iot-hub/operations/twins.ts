import type { JsonObject } from '../../../../base/json/json.ts'
import { KIB } from '../../../../config/keys/row.ts'
import type { Hub } from '../hub.ts'
import { checkEtag, HubError, invalid, noSuchDevice } from '../hub-error.ts'
import type { Device, Twin, TwinSection } from '../state/stored.ts'
import { isoTime } from '../times.ts'
import { applyPatch, checkSize, stampMetadata } from './patches.ts'

/** A back end's change of a twin. `tags` and `desired` are results of `checkedPatch`. */
export interface TwinChange {
  readonly tags: JsonObject | undefined
  readonly desired: JsonObject | undefined
  /** True if the patches replace the tags and desired properties instead of being merged. */
  readonly replaces: boolean
  readonly ifMatch: string | undefined
}

const MAX_TAGS_BYTES = 8 * KIB
const MAX_PROPERTIES_BYTES = 32 * KIB
/** A limit on the stored twin, as IoT Hub's omit metadata, control characters and empty objects. */
const MAX_STORED_LENGTH = 1024 * KIB

export async function readTwin(hub: Hub, deviceId: string, device: Device): Promise<Twin> {
  return twinOf(device, await hub.store.read('twin', deviceId))
}

export function changeTwin(
  hub: Hub,
  deviceId: string,
  device: Device,
  { tags, desired, replaces, ifMatch }: TwinChange,
): Promise<Twin> {
  return change(hub, deviceId, device, (twin, $lastUpdated) => {
    checkEtag(ifMatch, etagOf(twin))
    const before = replaces ? { ...twin.desired, values: {}, metadata: {} } : twin.desired
    const stamp = { $lastUpdated, $lastUpdatedVersion: before.version + 1 }
    const next = {
      ...twin,
      etag: twin.etag + 1,
      tags: tags === undefined ? twin.tags : applyPatch(replaces ? {} : twin.tags, tags),
      desired: desired === undefined ? twin.desired : patched(before, desired, stamp),
      notification: desired ?? null,
    }
    checkSize(next.tags, MAX_TAGS_BYTES, 'the tags')
    checkSize(next.desired.values, MAX_PROPERTIES_BYTES, 'the desired properties')
    return next
  })
}

/** Patches the reported properties. If `version` is given, they must still have that version. */
export function report(
  hub: Hub,
  deviceId: string,
  device: Device,
  patch: JsonObject,
  version: string | undefined,
): Promise<Twin> {
  return change(hub, deviceId, device, (twin, $lastUpdated) => {
    if (version !== undefined && version !== String(twin.reported.version)) {
      throw new HubError('PreconditionFailed', `the version is now ${twin.reported.version}`)
    }
    const reported = patched(twin.reported, patch, { $lastUpdated })
    checkSize(reported.values, MAX_PROPERTIES_BYTES, 'the reported properties')
    return { ...twin, reported, notification: null }
  })
}

/** Returns the twin's etag as IoT Hub writes it: eight bytes in Base64. */
export function etagOf({ etag }: Twin): string {
  const bytes = Buffer.alloc(8)
  bytes.writeBigUInt64BE(BigInt(etag))
  return bytes.toString('base64')
}

async function change(
  { store, context }: Hub,
  deviceId: string,
  device: Device,
  next: (twin: Twin, time: string) => Twin,
): Promise<Twin> {
  const stored = await store.change('twin', deviceId, (current) => {
    if (store.device(deviceId)?.generationId !== device.generationId) throw noSuchDevice(deviceId)
    const twin = twinOf(device, current)
    const changed = next(twin, isoTime(context.env.clock.now()))
    if (JSON.stringify(changed).length > MAX_STORED_LENGTH) {
      throw invalid(
        `with its metadata, the twin would be longer than ${MAX_STORED_LENGTH} characters`,
      )
    }
    return { ...changed, version: twin.version + 1 }
  })
  return twinOf(device, stored)
}

function patched(section: TwinSection, patch: JsonObject, stamp: JsonObject): TwinSection {
  return {
    values: applyPatch(section.values, patch),
    metadata: stampMetadata(section.metadata, patch, stamp),
    version: section.version + 1,
  }
}

/** Returns the device's stored twin, or an empty one, as a twin is stored only when changed. */
function twinOf({ generationId, createdAtMs }: Device, stored: Twin | undefined): Twin {
  if (stored?.generationId === generationId) return stored
  const metadata = { $lastUpdated: isoTime(createdAtMs) }
  const empty = { values: {}, metadata, version: 1 }
  const properties = { desired: empty, reported: empty }
  return { generationId, version: 1, etag: 1, tags: {}, notification: null, ...properties }
}
