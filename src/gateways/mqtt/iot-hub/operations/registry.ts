import { DEVICE_ID_RULE, isDeviceId } from '../devices/device-id.ts'
import type { Hub } from '../hub.ts'
import { checkEtag, HubError, invalid, noSuchDevice } from '../hub-error.ts'
import type { Device } from '../state/stored.ts'

/** The fields of a device that a back end may set. An absent one is generated or left as it is. */
export interface DeviceChanges {
  readonly status?: Device['status'] | undefined
  readonly statusReason?: string | null | undefined
  readonly primaryKey?: string | undefined
  readonly secondaryKey?: string | undefined
}

export const MAX_DEVICES = 200_000
const KEY_BYTES = 32

export function deviceNamed({ store }: Hub, deviceId: string): Device {
  const device = store.device(deviceId)
  if (device === undefined) throw noSuchDevice(deviceId)
  return device
}

export async function createDevice(
  hub: Hub,
  deviceId: string,
  changes: DeviceChanges,
  creator: Device['creator'],
): Promise<Device> {
  const { store, commands, context } = hub
  const { random, clock } = context.env
  if (!isDeviceId(deviceId)) {
    throw invalid(DEVICE_ID_RULE)
  }
  if (store.deviceCount >= MAX_DEVICES) {
    throw new HubError('IotHubQuotaExceeded', `a cluster has at most ${MAX_DEVICES} devices`)
  }
  const [commandsFrom] = await Promise.all([commands.end(), hub.ensureTelemetryTopic()])
  const device: Device = {
    generationId: String(random.bytes(8).readBigUInt64BE() >> 1n),
    etag: newEtag(hub),
    status: changes.status ?? 'enabled',
    statusReason: changes.statusReason ?? null,
    createdAtMs: clock.now(),
    primaryKey: changes.primaryKey ?? random.bytes(KEY_BYTES).toString('base64'),
    secondaryKey: changes.secondaryKey ?? random.bytes(KEY_BYTES).toString('base64'),
    creator,
    commandsFrom,
  }
  await store.change('device', deviceId, (current) => {
    if (current === undefined) return device
    throw new HubError('DeviceAlreadyExists', `there is already a device ${deviceId}`)
  })
  return device
}

export async function updateDevice(
  hub: Hub,
  deviceId: string,
  changes: DeviceChanges,
  ifMatch: string,
): Promise<Device> {
  const device = await hub.store.change('device', deviceId, (current) => {
    if (current === undefined) throw noSuchDevice(deviceId)
    checkEtag(ifMatch, current.etag)
    const { statusReason = current.statusReason } = changes
    return {
      ...current,
      etag: newEtag(hub),
      status: changes.status ?? current.status,
      statusReason,
      primaryKey: changes.primaryKey ?? current.primaryKey,
      secondaryKey: changes.secondaryKey ?? current.secondaryKey,
    }
  })
  if (device === undefined) throw noSuchDevice(deviceId)
  return device
}

export async function changeOwner(
  hub: Hub,
  deviceId: string,
  creator: Device['creator'],
): Promise<Device> {
  const device = await hub.store.change(
    'device',
    deviceId,
    (current) => current && { ...current, etag: newEtag(hub), creator },
  )
  if (device === undefined) throw noSuchDevice(deviceId)
  return device
}

export async function deleteDevice(
  { store }: Hub,
  deviceId: string,
  ifMatch: string | undefined,
): Promise<void> {
  let generationId: string | undefined
  await store.change('device', deviceId, (current) => {
    if (current === undefined) throw noSuchDevice(deviceId)
    checkEtag(ifMatch, current.etag)
    generationId = current.generationId
    return null
  })
  // If a crash leaves the twin or session, a new device with this id ignores them by generation.
  const remove = (current: { readonly generationId: string } | undefined) =>
    current?.generationId === generationId ? null : undefined
  await Promise.all([
    store.change('twin', deviceId, remove),
    store.change('session', deviceId, remove),
  ])
}

function newEtag({ context }: Hub): string {
  return context.env.random.bytes(9).toString('base64url')
}
