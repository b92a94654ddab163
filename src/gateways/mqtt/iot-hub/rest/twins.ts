import { isObject, type Json } from '../../../../base/json/json.ts'
import { invalid } from '../hub-error.ts'
import { checkedPatch } from '../operations/patches.ts'
import { deviceNamed } from '../operations/registry.ts'
import { changeTwin, etagOf, readTwin } from '../operations/twins.ts'
import type { Device, Twin, TwinSection } from '../state/stored.ts'
import { admit, type Call, jsonBody, may, type RestHandler, taggedResponse } from './call.ts'
import { stateOf } from './devices.ts'

export const getTwin: RestHandler = async (call) => {
  const { hub, deviceId } = call
  await admit(call, 'read')
  const device = deviceNamed(hub, deviceId)
  return responseWith(call, device, await readTwin(hub, deviceId, device))
}

/** PATCH merges, PUT replaces. Members that only a device or the hub can set are ignored. */
export const updateTwin: RestHandler = async (call) => {
  const { hub, deviceId, request } = call
  await admit(call, 'send')
  const device = deviceNamed(hub, deviceId)
  const { tags, properties = null } = await jsonBody(call)
  if (properties !== null && !isObject(properties))
    throw invalid('properties must be a JSON object')
  const replaces = request.method === 'PUT'
  const patchIn = (json: Json | undefined, what: string) => {
    if (json === undefined || json === null) return replaces ? {} : undefined
    return checkedPatch(json, what)
  }
  const twin = await changeTwin(hub, deviceId, device, {
    tags: patchIn(tags, 'tags'),
    desired: patchIn(properties?.['desired'], 'desired'),
    replaces,
    ifMatch: request.header('if-match'),
  })
  return responseWith(call, device, twin)
}

async function responseWith(call: Call, device: Device, twin: Twin) {
  const { hub, deviceId } = call
  const { version, tags, desired, reported } = twin
  await hub.commands.catchUp()
  // Reported properties need the same right as telemetry; the right to write is not enough.
  const ofDevice = may(call, 'read') ? { reported: shown(reported) } : {}
  const view = {
    deviceId,
    etag: etagOf(twin),
    deviceEtag: device.etag,
    ...(await stateOf(hub, deviceId, device)),
    authenticationType: 'sas',
    modelId: hub.store.session(deviceId)?.modelId ?? '',
    version,
    tags,
    properties: { desired: shown(desired), ...ofDevice },
  }
  return taggedResponse(view)
}

function shown({ values, metadata, version }: TwinSection): object {
  return { ...values, $metadata: metadata, $version: version }
}
