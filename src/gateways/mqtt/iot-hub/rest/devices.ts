import { isObject, type Json, type JsonObject } from '../../../../base/json/json.ts'
import { jsonResponse } from '../../../../http/responses.ts'
import { ResourceType } from '../../../../security/acls/acl.ts'
import { printPrincipal } from '../../../../security/principal.ts'
import type { Hub } from '../hub.ts'
import { invalid } from '../hub-error.ts'
import {
  changeOwner,
  createDevice,
  type DeviceChanges,
  deleteDevice,
  deviceNamed,
  updateDevice,
} from '../operations/registry.ts'
import type { Device } from '../state/stored.ts'
import { isoTime } from '../times.ts'
import {
  admit,
  type Call,
  demand,
  jsonBody,
  may,
  NO_CONTENT,
  type RestHandler,
  taggedResponse,
} from './call.ts'

/** How IoT Hub writes the time of something that has never happened. */
const NEVER = '0001-01-01T00:00:00Z'
const EMPTY: JsonObject = {}
const MAX_LISTED = 1_000
const MAX_REASON_LENGTH = 128

export const listDevices: RestHandler = async (call) => {
  const { hub, request } = call
  const showsKeys = await admitToSee(call)
  const top = Number(request.query.get('top') ?? MAX_LISTED)
  if (!Number.isInteger(top) || top < 1 || top > MAX_LISTED) {
    throw invalid(`top must be from 1 to ${MAX_LISTED}`)
  }
  if (hub.store.deviceCount > 0) await hub.commands.catchUp()
  const after = request.query.get('after') ?? ''
  const { deviceIds } = hub.store
  const start = deviceIds.findLastIndex((id) => id <= after) + 1
  const views = deviceIds
    .slice(start, start + top)
    .map((id) => viewOf(hub, id, deviceNamed(hub, id), showsKeys))
  return jsonResponse(200, await Promise.all(views))
}

export const getDevice: RestHandler = async (call) => {
  const { hub, deviceId } = call
  const showsKeys = await admitToSee(call)
  const device = deviceNamed(hub, deviceId)
  await hub.commands.catchUp()
  return taggedResponse(await viewOf(hub, deviceId, device, showsKeys))
}

/** Creates a device, or changes one if there is `If-Match`. */
export const putDevice: RestHandler = async (call) => {
  const { hub, deviceId, request } = call
  await admit(call, 'manage')
  const changes = changesIn(await jsonBody(call), deviceId)
  const ifMatch = request.header('if-match')
  // The SDK for Node.js sends `If-Match: *` also to create a device.
  const isNew = ifMatch === undefined || (/^"?\*"?$/.test(ifMatch) && !hub.store.device(deviceId))
  const device = await (isNew
    ? createDevice(hub, deviceId, changes, ownerOf(call))
    : updateDevice(hub, deviceId, changes, ifMatch))
  return taggedResponse(await viewOf(hub, deviceId, device, true))
}

export const adoptDevice: RestHandler = async (call) => {
  const { hub, deviceId } = call
  await admit(call, 'manage')
  const device = await changeOwner(hub, deviceId, ownerOf(call))
  return taggedResponse(await viewOf(hub, deviceId, device, true))
}

/** Returns the user as a device's owner. Throws unless it has the rights that a device needs. */
function ownerOf({ hub, request, user }: Call): Device['creator'] {
  demand(user, 'WRITE', ResourceType.TOPIC, hub.telemetryTopic)
  demand(user, 'READ', ResourceType.TOPIC, hub.commands.topic)
  const { type, name, hasPassword } = user.principal
  return { type, name, hasPassword, address: request.remoteAddress }
}

export const removeDevice: RestHandler = async (call) => {
  await admit(call, 'manage')
  await deleteDevice(call.hub, call.deviceId, call.request.header('if-match'))
  return NO_CONTENT
}

/** Returns the fields that the views of a device and of its twin have in common. */
export async function stateOf({ store, nodes, commands }: Hub, deviceId: string, device: Device) {
  const session = store.session(deviceId)
  const isConnected = session?.connection && (await nodes.isAlive(session.connection))
  return {
    status: device.status,
    statusReason: device.statusReason,
    connectionState: isConnected ? 'Connected' : 'Disconnected',
    connectionStateUpdatedTime: session ? isoTime(session.changedAtMs) : NEVER,
    cloudToDeviceMessageCount: commands.countOf(deviceId),
    droppedCommandCount: session?.dropped ?? 0,
    capabilities: { iotEdge: false },
  }
}

/** Throws unless the user may see devices, and resolves to whether it may also see their keys. */
async function admitToSee(call: Call): Promise<boolean> {
  const mayManage = may(call, 'manage')
  await admit(call, mayManage ? 'manage' : 'list')
  return mayManage
}

async function viewOf(hub: Hub, deviceId: string, device: Device, showsKeys: boolean) {
  const { generationId, etag, primaryKey, secondaryKey } = device
  const symmetricKey = showsKeys
    ? { primaryKey, secondaryKey }
    : { primaryKey: null, secondaryKey: null }
  const x509Thumbprint = { primaryThumbprint: null, secondaryThumbprint: null }
  const authentication = { type: 'sas', symmetricKey, x509Thumbprint }
  const state = await stateOf(hub, deviceId, device)
  const owner = printPrincipal(device.creator)
  return { deviceId, generationId, etag, ...state, authentication, owner }
}

function changesIn(body: JsonObject, id: string): DeviceChanges {
  const { deviceId, status: givenStatus, statusReason, authentication } = body
  if ((deviceId ?? id) !== id) throw invalid('the body has another deviceId than the path')
  const status =
    typeof givenStatus === 'string' ? givenStatus.toLowerCase() : (givenStatus ?? undefined)
  if (status !== undefined && status !== 'enabled' && status !== 'disabled') {
    throw invalid('status must be enabled or disabled')
  }
  const isShort = typeof statusReason === 'string' && statusReason.length <= MAX_REASON_LENGTH
  if (statusReason !== undefined && statusReason !== null && !isShort) {
    throw invalid(`statusReason must be a text of at most ${MAX_REASON_LENGTH} characters`)
  }
  const { type, symmetricKey } = isObject(authentication) ? authentication : EMPTY
  if (type && type !== 'sas') throw invalid('only authentication of the type sas is served')
  const { primaryKey, secondaryKey } = isObject(symmetricKey) ? symmetricKey : EMPTY
  return { status, statusReason, primaryKey: keyIn(primaryKey), secondaryKey: keyIn(secondaryKey) }
}

function keyIn(json: Json | undefined): string | undefined {
  if (json === undefined || json === null || json === '') return undefined
  const bytes = Buffer.from(typeof json === 'string' ? json : '', 'base64')
  if (bytes.length >= 16 && bytes.length <= 64 && bytes.toString('base64') === json) return json
  throw invalid('a key must be 16 to 64 bytes in Base64')
}
