import { NEEDS } from '../../../base/known-phrases.ts'
import { onceResolved } from '../../../base/once-resolved.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { topicExists } from '../../../client/topic-existence.ts'
import type { LimitUse } from '../../../config/limit-use.ts'
import { usesTls } from '../../../config/listeners.ts'
import { OWN_TOPICS } from '../../../config/own-topics.ts'
import type { HttpRequest, HttpResponse, TlsServerSettings } from '../../../env/env.ts'
import { type EndUser, type ListenerSecurity, logIn } from '../../../http/listener-security.ts'
import { jsonResponse, withHeaders } from '../../../http/responses.ts'
import { type Confinement, confinementOf } from '../../../security/acls/confinement.ts'
import { ANONYMOUS, printPrincipal } from '../../../security/principal.ts'
import type { DeviceRow } from '../../../services/listings.ts'
import { type List, listPage } from '../../../services/offers.ts'
import type { Metric, ServiceContext } from '../../../services/service.ts'
import type { Admission, LoginRequest } from '../access/login.ts'
import type { Sessions } from '../model/sessions.ts'
import { ensureAuthority, serverSettings } from './authority.ts'
import { logInDevice } from './connection/login.ts'
import { Hub } from './hub.ts'
import { HubError } from './hub-error.ts'
import { deviceNamed, MAX_DEVICES } from './operations/registry.ts'
import type { RestHandler } from './rest/call.ts'
import { sendCommand } from './rest/commands.ts'
import {
  adoptDevice,
  getDevice,
  listDevices,
  putDevice,
  removeDevice,
  stateOf,
} from './rest/devices.ts'
import { invokeMethod } from './rest/methods.ts'
import type { HubDescription, OperationName } from './rest/operations.ts'
import { getTwin, updateTwin } from './rest/twins.ts'
import type { Authority } from './state/stored.ts'

export interface IotHubOptions {
  readonly context: ServiceContext
  readonly sessions: Sessions
  readonly security: ListenerSecurity
}

/** IoT Hub for the MQTT port: the login of devices, the routes of back ends, and a certificate. */
export class IotHub {
  readonly #options: IotHubOptions
  readonly #client: KafkaClient
  readonly #handlers: Readonly<Record<OperationName, RestHandler>> = {
    listDevices,
    getDevice,
    putDevice,
    removeDevice,
    adoptDevice,
    sendCommand,
    getTwin,
    updateTwin,
    invokeMethod,
    describeHub: async () => jsonResponse(200, await this.#description()),
  }
  readonly #confinement: Confinement | undefined
  #hub: Hub
  #secured = onceResolved(() => this.#secure())
  /** The CA is kept across a reset, so that devices need no new one after each test. */
  #lastAuthority: Authority | undefined

  constructor(options: IotHubOptions) {
    this.#options = options
    this.#client = options.context.client('ottla-iot-hub')
    this.#confinement = confinementOf(options.context.config)
    this.#hub = this.#newHub()
  }

  logIn(request: LoginRequest): Promise<Admission> {
    return logInDevice(this.#hub, request)
  }

  async respond(name: OperationName, request: HttpRequest, deviceId = ''): Promise<HttpResponse> {
    const hub = this.#hub
    try {
      const user = await logIn(this.#options.security, request, 'IoT Hub')
      if (name !== 'describeHub') this.#refuseDevices(user)
      return await this.#handlers[name]({ hub, request, user, deviceId })
    } catch (error) {
      const { status, body, errorName, headers } = hub.refusalOf(error)
      return withHeaders(jsonResponse(status, body), { 'iothub-errorcode': errorName, ...headers })
    }
  }

  /** Lists devices, and creates no topic. All devices count as readers of the command topic. */
  readonly list: List<DeviceRow> = async (_user, selection) => {
    const hub = this.#hub
    const { store, commands } = hub
    const isRead = commands.topic === (selection.topic ?? commands.topic)
    if (!isRead || !(await topicExists(hub.client, OWN_TOPICS.devices.name)))
      return { total: 0, rows: [] }
    await store.catchUp()
    if (store.deviceCount > 0) await commands.catchUp()
    const named = store.deviceIds.map((name) => ({ name }))
    return listPage(named, selection, async ({ name }): Promise<DeviceRow> => {
      const device = deviceNamed(hub, name)
      const { connectionState, cloudToDeviceMessageCount } = await stateOf(hub, name, device)
      const connection = connectionState === 'Connected' ? 'connected' : 'disconnected'
      return {
        deviceId: name,
        state: device.status === 'disabled' ? 'disabled' : connection,
        changedMs: store.session(name)?.changedAtMs ?? null,
        waitingCommands: cloudToDeviceMessageCount,
        owner: printPrincipal(device.creator),
      }
    })
  }

  async tls(): Promise<TlsServerSettings> {
    return serverSettings(await this.#secured())
  }

  restored(): void {
    this.#hub.abandon()
    this.#hub = this.#newHub()
    const hub = this.#hub
    // The port keeps its certificate, so its CA is stored again for other nodes to find.
    this.#secured = onceResolved(() => this.#secure())
    if (this.#lastAuthority) this.#secured().catch((error: unknown) => hub.failed(error))
  }

  limits(): readonly LimitUse[] {
    return [{ key: 'IoT Hub devices', used: this.#hub.store.deviceCount, max: MAX_DEVICES }]
  }

  metrics(): readonly Metric[] {
    return this.#hub.metrics()
  }

  close(): Promise<void> {
    return this.#hub.close()
  }

  /** Refuses confined MQTT users, who without an authorizer could read the keys of all devices. */
  #refuseDevices({ principal }: EndUser): void {
    const name = printPrincipal(principal)
    // Where nobody logs in, anybody can take any client id, and the rules keep nothing secret.
    if (name === printPrincipal(ANONYMOUS) || !this.#confinement?.appliesTo(name)) return
    const message = `${name}${NEEDS}to be in ottla.mqtt.unconfined.users for this`
    throw new HubError('IotHubUnauthorizedAccess', message)
  }

  #newHub(): Hub {
    const { context, sessions } = this.#options
    return new Hub(context, sessions, this.#client.fork())
  }

  async #description(): Promise<HubDescription> {
    const { context } = this.#options
    const { listener } = context
    const hasTls = listener !== undefined && usesTls(listener.securityProtocol)
    const tlsPort = context.config.get('ottla.mqtt.tls.port') || null
    const { certificate: ca = null, names = null } = hasTls ? {} : await this.#secured()
    const { telemetryTopic, commands } = this.#hub
    return { ca, certificateNames: names, tlsPort, telemetryTopic, commandTopic: commands.topic }
  }

  async #secure(): Promise<Authority> {
    const hub = this.#hub
    const kept = this.#lastAuthority
    if (kept === undefined) {
      this.#lastAuthority = await ensureAuthority(hub)
      return this.#lastAuthority
    }
    await hub.store.catchUp()
    await hub.store.change('authority', 'tls', (stored) =>
      stored?.certificate === kept.certificate ? undefined : kept,
    )
    return kept
  }
}
