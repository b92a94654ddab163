import type { HttpRequest } from '../../../../env/env.ts'
import { parseDate } from '../../../../env/node/date-at.ts'
import { readBody } from '../../../../http/request-body.ts'
import type { Header } from '../../model/sessions.ts'
import { EXPIRY_HEADER } from '../devices/properties.ts'
import { HubError, invalid } from '../hub-error.ts'
import { deviceNamed } from '../operations/registry.ts'
import { admit, charge, NO_CONTENT, type RestHandler } from './call.ts'

/** IoT Hub's limits. The first is for the body and the properties together. */
const MAX_COMMAND_BYTES = 64 * 1024
const MAX_QUEUE_DEPTH = 50
/** Properties have a lower limit, because URL-encoding in the MQTT topic may triple them. */
const MAX_PROPERTY_BYTES = 8 * 1024
const APPLICATION_PREFIX = 'iothub-app-'
/** The headers of IoT Hub's HTTP API for devices, with their names in a record. */
const SYSTEM_HEADERS: ReadonlyMap<string, string> = new Map([
  ['iothub-messageid', 'message-id'],
  ['iothub-correlationid', 'correlation-id'],
  ['iothub-userid', 'user-id'],
  ['iothub-contenttype', 'content-type'],
  ['iothub-contentencoding', 'content-encoding'],
  ['iothub-expiry', EXPIRY_HEADER],
])

/** Queues a command for a device. The request's body is its payload, unchanged. */
export const sendCommand: RestHandler = async (call) => {
  const { hub, deviceId, request } = call
  const { commands, publisher, context } = hub
  await admit(call, 'send')
  deviceNamed(hub, deviceId)
  const headers = propertiesOf(request)
  const value = await readBody(request, MAX_COMMAND_BYTES)
  const bytes = headers.reduce((sum, each) => sum + each.key.length + (each.value?.length ?? 0), 0)
  if (bytes > MAX_PROPERTY_BYTES || bytes + value.length > MAX_COMMAND_BYTES) {
    const limits = `${MAX_COMMAND_BYTES} bytes, ${MAX_PROPERTY_BYTES} of them in properties`
    throw new HubError('MessageTooLarge', `a command has at most ${limits}`)
  }
  charge(call, bytes + value.length)
  await commands.catchUp()
  if (commands.countOf(deviceId) >= MAX_QUEUE_DEPTH) {
    const message = `${MAX_QUEUE_DEPTH} commands are already waiting for ${deviceId}`
    throw new HubError('DeviceMaximumQueueDepthExceeded', message)
  }
  const record = { key: Buffer.from(deviceId), value, headers }
  const timestampMs = context.env.clock.now()
  const [outcome] = await publisher.publish(commands.topic, [record], { timestampMs })
  if (outcome instanceof Error) throw outcome
  return NO_CONTENT
}

/** Properties come from the headers and the query. Only the query allows any name and any text. */
function propertiesOf({ rawHeaders, query }: HttpRequest): Header[] {
  const headers: Header[] = []
  const add = (name: string, value: Buffer) => {
    const lower = name.toLowerCase()
    const isOwn = lower.startsWith(APPLICATION_PREFIX)
    const key = isOwn ? name.slice(APPLICATION_PREFIX.length) : SYSTEM_HEADERS.get(lower)
    if (key === EXPIRY_HEADER && Number.isNaN(parseDate(value.toString()))) {
      throw invalid('iothub-expiry must be a time such as 2030-01-31T12:00:00Z')
    }
    if (key) headers.push({ key, value })
  }
  for (let at = 0; at < rawHeaders.length; at += 2) {
    add(rawHeaders[at] ?? '', Buffer.from(rawHeaders[at + 1] ?? '', 'latin1'))
  }
  for (const [name, value] of query) add(name, Buffer.from(value))
  return headers
}
