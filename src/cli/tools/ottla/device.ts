import type { Json } from '../../../base/json/json.ts'
import { DAY_MS } from '../../../config/keys/row.ts'
import { dateAt } from '../../../env/node/date-at.ts'
import { isCertified } from '../../../gateways/mqtt/iot-hub/certified-hosts.ts'
import type { HubDescription } from '../../../gateways/mqtt/iot-hub/rest/operations.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { ageOf } from '../moments.ts'
import { ToolFailure } from '../tool-failure.ts'
import { type ClientCommand, type Command, pairsOf } from './command.ts'
import {
  type DeviceApi,
  type DeviceData,
  deviceApi,
  gatewayOption,
  inPath,
} from './device-calls.ts'
import { bytesGiven, jsonGiven } from './device-input.ts'
import { done, type Output, table } from './output.ts'

type Run = (api: DeviceApi, options: ParsedOptions, context: ToolContext) => Promise<Output>

/** The SDKs use this port if the connection string has none. Python's SDK can use no other. */
const USUAL_TLS_PORT = 8883
const MAX_SECONDS = 300
const hostOption: OptionTable = {
  host: { argument: 'HOST:PORT', doc: 'where the device reaches the gateway (default: as here)' },
}
const fileOption = (what: string): OptionTable => ({
  file: { short: 'f', argument: 'FILE', doc: `${what} from a file; - for stdin` },
})

const create: Run = async (api, options, context) => {
  const path = `/devices/${inPath(options.words[0])}`
  const hub = await api.call<HubDescription>('GET', '/hub')
  const host = hostOf(api, hub, options)
  const authentication = { symmetricKey: { primaryKey: options.one('key') } }
  const device = await api.call<DeviceData>('PUT', path, { authentication })
  if (hub.ca !== null && context.terminal.isInteractive) {
    context.complain('The device must trust the certificate that ottla device ca prints.')
  }
  checkCertified(host, hub, context)
  return connectionOutput(device, host, hub, 'primaryKey')
}

const connectionString: Run = async (api, options, context) => {
  const device = await api.call<DeviceData>('GET', `/devices/${inPath(options.words[0])}`)
  const hub = await api.call<HubDescription>('GET', '/hub')
  const which = options.has('secondary') ? 'secondaryKey' : 'primaryKey'
  const host = hostOf(api, hub, options)
  checkCertified(host, hub, context)
  return connectionOutput(device, host, hub, which)
}

const authority: Run = async (api) => {
  const { ca } = await api.call<HubDescription>('GET', '/hub')
  if (ca !== null) return { json: { ca }, text: linesOf(ca.trimEnd()) }
  throw new ToolFailure("the gateway has its listener's certificate: trust the CA that signed that")
}

const list: Run = async (api) =>
  table(
    ['device', 'status', 'connection', 'since', 'waiting commands'],
    (await api.all()).map(({ connectionStateUpdatedTime: since, ...device }) => [
      device.deviceId,
      device.status,
      device.connectionState.toLowerCase(),
      since.startsWith('0001') ? null : since,
      device.cloudToDeviceMessageCount,
    ]),
    'no devices; ottla device create DEVICE makes one',
  )

const remove: Run = async (api, { words }) => {
  for (const id of words.map(inPath)) await api.call('DELETE', `/devices/${id}`)
  return done(`deleted ${words.join(', ')}`, { deleted: words })
}

const adopt: Run = async (api, { words }) => {
  for (const id of words.map(inPath)) await api.call('POST', `/devices/${id}/adopt`)
  return done(`adopted ${words.join(', ')}`, { adopted: words })
}

const call: Run = async (api, options, context) => {
  const [deviceId, methodName, word] = options.words
  const responseTimeoutInSeconds = options.numberBetween('timeout', 1, MAX_SECONDS) ?? 30
  const connectTimeoutInSeconds = options.numberBetween('wait', 0, MAX_SECONDS) ?? 0
  const payload = (await jsonGiven(word, options, context)) ?? 'null'
  const rest = JSON.stringify({ methodName, responseTimeoutInSeconds, connectTimeoutInSeconds })
  const result = await api.call<{ status: number; payload: Json }>(
    'POST',
    `/twins/${inPath(deviceId)}/methods`,
    Buffer.from(`{"payload":${payload},${rest.slice(1)}`),
    (responseTimeoutInSeconds + connectTimeoutInSeconds + 60) * 1000,
  )
  const text = linesOf(`${result.status} ${JSON.stringify(result.payload)}`)
  return { json: result, text, isFailure: result.status >= 400 }
}

const send: Run = async (api, options, context) => {
  const [deviceId, word] = options.words
  const query = new URLSearchParams()
  for (const [name, value] of pairsOf(options.all('header'))) query.set(`iothub-app-${name}`, value)
  const messageId = options.one('message-id')
  if (messageId !== undefined) query.set('iothub-messageid', messageId)
  const ttl = options.one('ttl')
  if (ttl !== undefined) {
    const ttlMs = ageOf(ttl)
    if (!ttlMs || ttlMs > 2 * DAY_MS) {
      throw new UsageError(`--ttl must be a time such as 30s or 12h, up to 2d, not "${ttl}"`)
    }
    query.set('iothub-expiry', dateAt(context.world.clock.now() + ttlMs).toISOString())
  }
  const body = await bytesGiven(word, options, context)
  if (body === undefined) throw new UsageError('give the text of the command, or --file')
  await api.call('POST', `/devices/${inPath(deviceId)}/messages/deviceBound?${query}`, body)
  return done(`queued a command for ${deviceId}`, { queued: [deviceId] })
}

const twin: Run = async (api, options) =>
  twinOutput(await api.call('GET', `/twins/${inPath(options.words[0])}`))

const set: Run = async (api, options, context) => {
  const [deviceId, word] = options.words
  const patch = await jsonGiven(word, options, context)
  if (!patch?.trimStart().startsWith('{'))
    throw new UsageError(`give a JSON object, such as '{"interval": 10}'`)
  const body = options.has('tags') ? `{"tags":${patch}}` : `{"properties":{"desired":${patch}}}`
  return twinOutput(await api.call('PATCH', `/twins/${inPath(deviceId)}`, Buffer.from(body)))
}

export const command: ClientCommand = {
  examples: [
    ['ottla device create boiler', 'print the connection string for an SDK of IoT Hub'],
    ['ottla device ca > ca.pem', 'what the device has to trust'],
    [`ottla device call boiler reboot '{"delay": 5}'`, 'call a method, and wait for the answer'],
    [`ottla device set boiler '{"target": 21}'`, 'set a desired property'],
  ],
  commands: {
    create: verb('NAME', [1, 1], 'add a device, and print its connection string', create, {
      key: { argument: 'BASE64', doc: 'its primary key (default: a random one)' },
      ...hostOption,
    }),
    list: verb('', [0, 0], 'list devices', list),
    delete: verb('DEVICE…', [1, Infinity], 'delete devices, and disconnect them', remove),
    adopt: verb('DEVICE…', [1, Infinity], 'become their owner, whose permissions they have', adopt),
    'connection-string': verb('DEVICE', [1, 1], 'print its connection string', connectionString, {
      secondary: { doc: 'with the secondary key' },
      ...hostOption,
    }),
    ca: verb('', [0, 0], 'print the certificate that devices have to trust', authority),
    call: verb('DEVICE METHOD [JSON]', [2, 3], 'call a direct method', call, {
      ...fileOption('the payload'),
      timeout: { argument: 'SECONDS', doc: 'how long to wait for the answer (default: 30)' },
      wait: { argument: 'SECONDS', doc: 'how long to wait for the device to connect (default: 0)' },
    }),
    send: verb('DEVICE [TEXT]', [1, 2], 'send a command, which waits for the device', send, {
      ...fileOption('the body'),
      header: { short: 'H', argument: 'NAME=VALUE', doc: 'a property; repeatable' },
      'message-id': { argument: 'ID', doc: 'the id of the message' },
      ttl: { argument: 'TIME', doc: 'how long it waits, such as 30s or 2d (default: 1h)' },
    }),
    twin: verb('DEVICE', [1, 1], 'show its tags, and desired and reported properties', twin),
    set: verb('DEVICE [JSON]', [1, 2], 'change desired properties; null removes one', set, {
      ...fileOption('the patch'),
      tags: { doc: 'change tags instead' },
    }),
  },
}

function verb(
  words: string,
  wordCount: Command['wordCount'],
  summary: string,
  run: Run,
  own: OptionTable = {},
): Command {
  return {
    words,
    wordCount,
    summary,
    options: { ...own, ...gatewayOption },
    run: async (client, options, context) =>
      run(await deviceApi(client, options, context), options, context),
  }
}

function hostOf({ url }: DeviceApi, { tlsPort }: HubDescription, options: ParsedOptions): string {
  const port =
    tlsPort === USUAL_TLS_PORT
      ? tlsPort
      : Number(url.port || (url.protocol === 'https:' ? 443 : 80))
  const host =
    options.one('host') ?? (port === USUAL_TLS_PORT ? url.hostname : `${url.hostname}:${port}`)
  if (/^[\w.:[\]-]+$/.test(host)) return host
  throw new UsageError(`--host must be such as hub.example.com:1883, not "${host}"`)
}

function checkCertified(host: string, hub: HubDescription, context: ToolContext): void {
  const name = host.replace(/:\d+$/, '').replace(/^\[(.*)\]$/, '$1')
  if (hub.certificateNames === null || isCertified(name, hub.certificateNames)) return
  context.complain(
    `The gateway's certificate is not for ${name}: add it to ottla.iot.hub.certificate.names`,
  )
}

function connectionOutput(
  { deviceId, authentication }: DeviceData,
  host: string,
  { ca }: HubDescription,
  which: 'primaryKey' | 'secondaryKey',
): Output {
  const key = authentication.symmetricKey[which]
  if (key === null) throw new ToolFailure('to see keys, you need ALTER_CONFIGS on the cluster')
  const connectionString = `HostName=${host};DeviceId=${deviceId};SharedAccessKey=${key}`
  return done(connectionString, { deviceId, connectionString, ca })
}

/** Formats a device twin. The text omits `$metadata`, which has the times of changes. */
function twinOutput(json: { readonly tags: Json; readonly properties: object }): Output {
  const shown = { tags: json.tags, ...json.properties }
  const withoutMetadata = (key: string, value: unknown) => (key === '$metadata' ? undefined : value)
  return { json, text: linesOf(JSON.stringify(shown, withoutMetadata, 2)) }
}

function linesOf(text: string): Output['text'] {
  return ({ shown }) => `${text.split('\n').map(shown).join('\n')}\n`
}
