import {
  type ApiName,
  type ApiVersionsResponse,
  type ClientCodec,
  clientCodecs,
  ErrorCode,
  KafkaError,
  ProtocolError,
  type RequestDrafts,
  type Responses,
} from '#protocol'
import { errorText } from '../base/error-text.ts'
import type { Endpoint } from '../base/host-port.ts'
import { NetworkError, type Socket, type Timer } from '../env/env.ts'
import { RefusedSpelling } from '../security/sasl/sasl-client.ts'
import { FramedConnection } from '../wire/framed-connection.ts'
import { framedRequest } from '../wire/request-frame.ts'
import { RequestsInFlight } from '../wire/requests-in-flight.ts'
import { BrokerError } from './broker-error.ts'
import type { ClientSettings } from './client-settings.ts'
import {
  type ClientWorld,
  type Destination,
  type Dial,
  type Dialled,
  dialError,
  dialWith,
  dialWithin,
  ExplainedNetworkError,
} from './dial.ts'

/** The limit for a response is high, since a fetch returns at least one batch of any size. */
const MAX_FRAME_BYTES = 1 << 30
const SOFTWARE_NAME = 'ottla'
const NO_LOGIN =
  'the listener may require a SASL login (client properties security.protocol, sasl.mechanism, sasl.username and sasl.password)'
/** Minimum time for connecting, even if the settings allow no retries. */
const MIN_OPENING_MS = 1_000
/**
 * Time without a response after which `waiting` is called. New groups wait for 3 s
 * (`group.initial.rebalance.delay.ms`).
 */
const SILENT_MS = 4_000
/** The share of a session's lifetime after which a connection logs in again, as in Java. */
const SESSION_SHARE = 0.85
/** Kafka closes a connection that logs in again sooner than this. */
const MIN_SESSION_MS = 1_000
/**
 * The newest versions that identify topics by name. Later versions use ids, which do not help users
 * and would require a lookup before each request.
 */
const NEWEST_WITH_NAMES: { readonly [Name in ApiName]?: number } = {
  Produce: 12,
  Fetch: 12,
  OffsetCommit: 9,
  OffsetFetch: 9,
}

type Authenticate = NonNullable<Dialled['authenticate']>
type VersionRange = ApiVersionsResponse['apiKeys'][number]

/**
 * A client connection to one broker, with TLS and SASL according to the settings, and the newest
 * version of each API that both ends support. Requests may overlap, and responses arrive in order.
 * All failures except error codes are `NetworkError`.
 */
export class BrokerConnection {
  readonly endpoint: Endpoint
  readonly #world: ClientWorld
  readonly #settings: ClientSettings
  readonly #connection: FramedConnection
  readonly #inFlight: RequestsInFlight
  readonly #silent: () => Timer
  #apiVersions: ApiVersionsResponse | undefined
  #lastCorrelationId = 0
  #broken: NetworkError | undefined
  /**
   * True from a connection without SASL until the first response after ApiVersions. A listener with
   * SASL answers ApiVersions, and closes the connection at any other request.
   */
  #mayLackLogin = false
  /** Set while the login has an end, before which it must be repeated (KIP-368). */
  #session: { readonly renewAtMs: number; readonly authenticate: Authenticate } | undefined
  /** While the connection logs in again, the requests that wait for that, in their order. */
  #held: (() => void)[] | undefined
  /** Called when no request is in flight any more. */
  #onIdle: (() => void) | undefined

  /**
   * Rejects with `NetworkError`, or with `BrokerError` if the broker does not accept the
   * credentials. `waiting` is called whenever a response takes long, also for later requests.
   */
  static async open(
    world: ClientWorld,
    node: Destination,
    settings: ClientSettings,
    waiting: (error: NetworkError) => void = () => {},
    dial?: Dial,
  ): Promise<BrokerConnection> {
    const { host, port } = node
    const silent = () =>
      world.clock.after(SILENT_MS, () => {
        waiting(new NetworkError('ETIMEDOUT', `${host}:${port} has not answered yet`))
      })
    const notice = silent()
    let dialled: Dialled
    try {
      const dialling = dialWithin(
        world,
        openingMs(settings),
        dial ?? dialWith(world, settings),
        node,
      )
      dialled = await dialling.finally(() => notice.cancel())
    } catch (error) {
      // A custom `dial` need not use the advertised address, so its errors get no hint about it.
      throw dial === undefined ? dialError(error, node, settings) : error
    }
    const { socket, authenticate, softwareName = SOFTWARE_NAME } = dialled
    const connection = new BrokerConnection(world, { host, port }, settings, silent, socket)
    try {
      await connection.#introduce(softwareName, authenticate)
      connection.#mayLackLogin = dial === undefined && authenticate === undefined
      return connection
    } catch (error) {
      connection.close()
      if (!(error instanceof KafkaError)) throw error
      if (!(error instanceof RefusedSpelling)) throw new BrokerError(error.code, error.message)
      const redial: Dial = async (same) => ({
        ...(await (dial ?? dialWith(world, settings))(same)),
        authenticate: error.retry,
      })
      return BrokerConnection.open(world, node, settings, waiting, redial)
    }
  }

  private constructor(
    world: ClientWorld,
    endpoint: Endpoint,
    settings: ClientSettings,
    silent: () => Timer,
    socket: Socket,
  ) {
    this.#world = world
    this.endpoint = endpoint
    this.#settings = settings
    this.#silent = silent
    this.#inFlight = new RequestsInFlight(world.clock, {
      connection: () => this.#connection,
      fail: (code, reason) => this.#drop(this.#error(code, reason)),
    })
    this.#connection = new FramedConnection(socket, MAX_FRAME_BYTES, {
      arrived: (frame) => this.#arrived(frame),
      arriving: (sizeBytes) => this.#inFlight.arriving(sizeBytes),
      ended: (reason) => this.#ended(reason),
    })
  }

  get isOpen(): boolean {
    return this.#broken === undefined
  }

  get apiVersions(): ApiVersionsResponse {
    if (this.#apiVersions === undefined) throw new TypeError('the connection is not open yet')
    return this.#apiVersions
  }

  /** Returns the newest version that both ends support, or undefined if there is none. */
  versionOf(name: ApiName): number | undefined {
    const { apiKey, oldestVersion, newestVersion } = clientCodecs[name]
    const offered = this.#apiVersions?.apiKeys.find((range) => range.apiKey === apiKey)
    if (offered === undefined) return undefined
    const ours = NEWEST_WITH_NAMES[name] ?? newestVersion
    const newest = Math.min(ours, offered.maxVersion)
    return newest < Math.max(oldestVersion, offered.minVersion) ? undefined : newest
  }

  /** Rejects with UNSUPPORTED_VERSION if the broker does not support the API. */
  async request<Name extends ApiName>(
    name: Name,
    request: RequestDrafts[Name],
    timeoutMs = this.#settings.requestTimeoutMs,
  ): Promise<Responses[Name]> {
    const version = this.versionOf(name)
    if (version === undefined) {
      const { host, port } = this.endpoint
      const reason = `the broker at ${host}:${port} does not support ${name}`
      throw new BrokerError(ErrorCode.UNSUPPORTED_VERSION, reason)
    }
    return this.#send(name, version, request, timeoutMs)
  }

  /** Sends a request in exactly this version, whatever the broker supports. */
  requestIn<Name extends ApiName>(
    version: number,
    name: Name,
    request: RequestDrafts[Name],
    timeoutMs = this.#settings.requestTimeoutMs,
  ): Promise<Responses[Name]> {
    return this.#send(name, version, request, timeoutMs)
  }

  /** Sends a request that has no response, a Produce with acks=0. Resolves once it is sent. */
  tell<Name extends ApiName>(
    name: Name,
    request: RequestDrafts[Name],
    version = this.versionOf(name) ?? 0,
  ): Promise<void> {
    const chunks = this.#frame(name, version, request)
    return this.#afterLogin(async () => {
      if (this.#broken !== undefined) throw this.#broken
      this.#connection.send(chunks)
    })
  }

  /**
   * Sends a request that another client has encoded, and resolves to the response for that client.
   * Neither buffer has a length prefix. The correlation id in `request` is overwritten.
   */
  async forward(request: Buffer, timeoutMs: number): Promise<Buffer> {
    const theirs = request.readInt32BE(4)
    this.#lastCorrelationId = (this.#lastCorrelationId + 1) & 0x7fffffff
    request.writeInt32BE(this.#lastCorrelationId, 4)
    const length = Buffer.allocUnsafe(4)
    length.writeInt32BE(request.length)
    const id = this.#lastCorrelationId
    const response = await this.#afterLogin(() => this.#exchange([length, request], id, timeoutMs))
    response.writeInt32BE(theirs, 0)
    return response
  }

  close(): void {
    this.#drop(this.#error('ECANCELED', 'the connection was closed'))
  }

  async #introduce(softwareName: string, authenticate: Dialled['authenticate']): Promise<void> {
    this.#apiVersions = await this.#requestVersions(
      softwareName,
      clientCodecs.ApiVersions.newestVersion,
    )
    if (authenticate !== undefined) await this.#logIn(authenticate)
  }

  async #logIn(authenticate: Authenticate): Promise<void> {
    const timeoutMs = openingMs(this.#settings)
    const send = {
      handshake: (mechanism: string) => this.#send('SaslHandshake', 1, { mechanism }, timeoutMs),
      authenticate: (authBytes: Buffer) =>
        this.request('SaslAuthenticate', { authBytes }, timeoutMs),
    }
    const sessionMs = await authenticate(send)
    const usedMs = Math.max(MIN_SESSION_MS, SESSION_SHARE * sessionMs)
    const renewAtMs = this.#world.clock.monotonicMs() + usedMs
    if (sessionMs > 0) this.#session = { renewAtMs, authenticate }
  }

  /** Calls `send` at once, unless the session is near its end and must be renewed first. */
  #afterLogin<Value>(send: () => Promise<Value>): Promise<Value> {
    const session = this.#session
    if (session && this.isOpen && this.#world.clock.monotonicMs() >= session.renewAtMs) {
      void this.#logInAgain(session.authenticate)
    }
    const held = this.#held
    return held ? new Promise((resolve) => held.push(() => resolve(send()))) : send()
  }

  async #logInAgain(authenticate: Authenticate): Promise<void> {
    const held: (() => void)[] = []
    this.#held = held
    this.#session = undefined
    // Responses come in order, so the login would miss its deadline behind a long poll.
    if (this.#inFlight.count > 0) {
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve
      })
    }
    // The failure is temporary for the requests. If it lasts, their next connection reports it.
    await this.#logIn(authenticate).catch((error: unknown) => {
      this.#drop(this.#error('ELOGIN', `the login cannot be renewed: ${errorText(error)}`))
    })
    this.#held = undefined
    for (const send of held) send()
  }

  /**
   * A broker that does not support the version responds in version 0 and lists the versions that it
   * does support (KIP-511).
   */
  async #requestVersions(softwareName: string, version: number): Promise<ApiVersionsResponse> {
    const request = {
      clientSoftwareName: softwareName,
      clientSoftwareVersion: this.#settings.softwareVersion,
    }
    const response = await this.#send('ApiVersions', version, request, openingMs(this.#settings))
    if (response.errorCode === ErrorCode.NONE) return response
    const own = ({ apiKey }: VersionRange) => apiKey === clientCodecs.ApiVersions.apiKey
    const offered = response.apiKeys.find(own)?.maxVersion ?? 0
    if (response.errorCode !== ErrorCode.UNSUPPORTED_VERSION || offered >= version) {
      throw new BrokerError(response.errorCode)
    }
    return this.#requestVersions(softwareName, offered)
  }

  async #send<Name extends ApiName>(
    name: Name,
    version: number,
    request: RequestDrafts[Name],
    timeoutMs: number,
  ): Promise<Responses[Name]> {
    const chunks = this.#frame(name, version, request)
    const id = this.#lastCorrelationId
    const exchange = () => this.#exchange(chunks, id, timeoutMs)
    const isOfLogin = name === 'SaslHandshake' || name === 'SaslAuthenticate'
    const frame = await (isOfLogin ? exchange() : this.#afterLogin(exchange))
    const codec: ClientCodec<Name> = clientCodecs[name]
    try {
      return readResponse(codec, name, frame, version)
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      const lost = this.#error('EPROTO', error.message)
      this.#drop(lost)
      throw lost
    }
  }

  #frame<Name extends ApiName>(
    name: Name,
    version: number,
    request: RequestDrafts[Name],
  ): Buffer[] {
    const { apiKey, flexibleSince, writeRequest } = clientCodecs[name]
    this.#lastCorrelationId = (this.#lastCorrelationId + 1) & 0x7fffffff
    const header = {
      requestApiKey: apiKey,
      requestApiVersion: version,
      correlationId: this.#lastCorrelationId,
      clientId: this.#settings.clientId,
    }
    try {
      return framedRequest(header, version >= flexibleSince, (writer) => {
        writeRequest(writer, request, version)
      })
    } catch (error) {
      if (!(error instanceof RangeError)) throw error
      const reason = `the broker supports ${name} only up to version ${version}, which cannot express this request: ${error.message}`
      throw new BrokerError(ErrorCode.UNSUPPORTED_VERSION, reason)
    }
  }

  #exchange(chunks: Buffer[], correlationId: number, timeoutMs: number): Promise<Buffer> {
    if (this.#broken !== undefined) return Promise.reject(this.#broken)
    const notice = this.#silent()
    this.#connection.send(chunks)
    return this.#inFlight.responseTo(correlationId, timeoutMs).finally(() => notice.cancel())
  }

  #arrived(frame: Buffer): void {
    this.#mayLackLogin = false
    this.#inFlight.arrived(frame)
    if (this.#inFlight.count === 0) this.#onIdle?.()
  }

  #ended(reason: string): void {
    const error = this.#error('ECONNRESET', reason)
    this.#drop(this.#mayLackLogin ? new ExplainedNetworkError(error, NO_LOGIN) : error)
  }

  #drop(error: NetworkError): void {
    this.#broken ??= error
    this.#connection.destroy()
    this.#inFlight.reject(error)
    this.#onIdle?.()
  }

  #error(code: string, reason: string): NetworkError {
    const { host, port } = this.endpoint
    return new NetworkError(code, `${host}:${port}: ${reason}`)
  }
}

/** Returns the timeout for connecting, which leaves time to try another broker. */
function openingMs({ requestTimeoutMs, timeoutMs }: ClientSettings): number {
  return Math.min(requestTimeoutMs, Math.max(timeoutMs, MIN_OPENING_MS))
}

/**
 * ApiVersions responses always have the old header, since the client does not know the broker's
 * versions yet (KIP-511).
 */
function readResponse<Name extends ApiName>(
  { flexibleSince, readResponse: read }: ClientCodec<Name>,
  name: Name,
  frame: Buffer,
  version: number,
): Responses[Name] {
  const isFlexible = name !== 'ApiVersions' && version >= flexibleSince
  if (isFlexible && frame[4] !== 0) throw new ProtocolError('response header with tagged fields')
  const refused =
    name === 'ApiVersions' &&
    frame.length >= 6 &&
    frame.readInt16BE(4) === ErrorCode.UNSUPPORTED_VERSION
  return read(frame, isFlexible ? 5 : 4, frame.length, refused ? 0 : version)
}
