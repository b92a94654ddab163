import http from 'node:http'
import https from 'node:https'
import { isIP, type LookupFunction } from 'node:net'
import timers from 'node:timers'
import tls from 'node:tls'
import { keepNewest } from '../../../base/keep-newest.ts'
import { slowestTransferMs } from '../../../base/slow-link.ts'
import {
  type IncomingResponse,
  NetworkError,
  type OutgoingHttp,
  type OutgoingHttpOptions,
  type OutgoingRequest,
} from '../../env.ts'
import { machineNow } from '../clock.ts'
import { HostNames } from '../net/host-names.ts'

/** The timer functions are captured here, because test frameworks may replace them later. */
const { clearTimeout, setTimeout } = timers
/** Idle connections are closed after this time, before Node's and Apache's servers do so (5 s). */
const IDLE_MS = 4_000
const MAX_IDLE_CONNECTIONS = 1_000
const MAX_CONTEXTS = 8

const systemNames = new HostNames()
/** Parsing the well-known certificates takes 30 ms, so clients share the result. */
const contexts = new Map<string, tls.SecureContext>()

export class NodeHttpClient implements OutgoingHttp {
  readonly #options: OutgoingHttpOptions
  readonly #names: HostNames
  readonly #agents = new Map<string, http.Agent>()
  #checkedHost: string | undefined
  #isClosed = false

  constructor(options: OutgoingHttpOptions, names = systemNames) {
    this.#options = options
    this.#names = names
  }

  request(request: OutgoingRequest): Promise<IncomingResponse> {
    return new Promise((resolve, reject) => {
      const host = request.url.hostname.replace(/^\[|\]$/g, '')
      if (host !== this.#checkedHost) this.#check(host)
      if (this.#isClosed) throw cancelled()
      new Exchange(request, () => this.#open(host, request), {
        resolve,
        reject: (error) => reject(this.#isClosed ? cancelled() : error),
      }).send()
    })
  }

  close(): void {
    this.#isClosed = true
    for (const agent of this.#agents.values()) agent.destroy()
  }

  /** Throws if the host is a refused IP address. Node calls `lookup` only for names. */
  #check(host: string): void {
    const refusal = isIP(host) === 0 ? undefined : this.#options.refuseAddress?.(host)
    if (refusal !== undefined) throw refused(host, refusal)
    this.#checkedHost = host
  }

  #open(host: string, { method, url, headers, body }: OutgoingRequest): http.ClientRequest {
    if (this.#isClosed) throw cancelled()
    const { protocol, port } = url
    // Node writes a list of headers as it is, but would copy an object of headers twice.
    const list = ['host', url.host]
    if (method !== 'GET' || body.length > 0) list.push('content-length', String(body.length))
    for (const name in headers) list.push(name, headers[name] ?? '')
    return (protocol === 'https:' ? https : http).request({
      agent: this.#agents.getOrInsertComputed(protocol, () => this.#newAgent(protocol)),
      method,
      host,
      port,
      path: url.pathname + url.search,
      headers: list,
    })
  }

  #newAgent(protocol: string): http.Agent {
    const common = {
      keepAlive: true,
      timeout: IDLE_MS,
      maxFreeSockets: MAX_IDLE_CONNECTIONS,
      lookup: this.#lookup,
    }
    if (protocol !== 'https:') return new http.Agent(common)
    const anyName = { checkServerIdentity: () => undefined }
    return new https.Agent({
      secureContext: contextFor(this.#options),
      ...(this.#options.verifiesHostName === false ? anyName : {}),
      ...common,
    })
  }

  /** Resolves and checks a host. Node dials the result, so the address cannot change later. */
  readonly #lookup: LookupFunction = (host, { all }, callback) => {
    const refusalOf = ({ address }: { address: string }) => this.#options.refuseAddress?.(address)
    this.#names.addressesOf(host).then(
      (addresses) => {
        const allowed = addresses.filter((each) => refusalOf(each) === undefined)
        const [first] = allowed
        if (first === undefined) callback(refused(host, addresses.map(refusalOf)[0]), '')
        else if (all === true) callback(null, allowed)
        else callback(null, first.address, first.family)
      },
      (error: NodeJS.ErrnoException) => callback(error, ''),
    )
  }
}

interface Result {
  resolve(response: IncomingResponse): void
  reject(error: NetworkError): void
}

/** One request, until its response is complete or given up. */
class Exchange {
  readonly #request: OutgoingRequest
  readonly #open: () => http.ClientRequest
  readonly #result: Result
  readonly #timer: NodeJS.Timeout
  #sent: http.ClientRequest | undefined
  #response: http.IncomingMessage | undefined
  #sendings = 0
  #isOver = false

  constructor(request: OutgoingRequest, open: () => http.ClientRequest, result: Result) {
    const { timeoutMs } = request
    this.#request = request
    this.#open = open
    this.#result = result
    this.#timer = setTimeout(() => {
      this.#giveUp(new NetworkError('ETIMEDOUT', `no answer within ${timeoutMs} ms`))
    }, timeoutMs)
  }

  send(): void {
    this.#sendings++
    try {
      const sent = this.#open()
      this.#sent = sent
      sent.on('response', (response) => this.#read(response))
      sent.on('information', (interim) => {
        if (interim.statusCode !== this.#request.finalInterimStatus) return
        this.#answer(interim, undefined)
        sent.destroy()
      })
      sent.on('error', (error) => this.#failed(sent, error))
      // After the status 101, Node closes the connection without any other event.
      sent.on('close', () => {
        if (this.#sent !== sent || this.#response !== undefined || this.#isOver) return
        this.#giveUp(new NetworkError('ECONNRESET', 'the connection ended without an answer'))
      })
      sent.end(this.#request.body)
    } catch (error) {
      this.#giveUp(asNetworkError(error as Error))
    }
  }

  #failed(sent: http.ClientRequest, error: NodeJS.ErrnoException): void {
    if (this.#sent !== sent || this.#isOver) return
    const wasIdle = sent.reusedSocket && (error.code === 'ECONNRESET' || error.code === 'EPIPE')
    // The request is repeated only once, since it may itself make the server drop connections.
    if (wasIdle && this.#response === undefined && this.#sendings === 1) this.send()
    else if (Object(sent.socket).authorizationError)
      this.#giveUp(new NetworkError('ECERT', error.message))
    else this.#giveUp(asNetworkError(error))
  }

  #read(response: http.IncomingMessage): void {
    this.#response = response
    const chunks: Buffer[] = []
    const { allowsSlowBody, maxBytes } = this.#request
    const slowUntilMs = allowsSlowBody ? machineNow() + slowestTransferMs(maxBytes) : 0
    let bytes = 0
    response.on('data', (chunk: Buffer) => {
      bytes += chunk.length
      if (!this.#isOver && machineNow() < slowUntilMs) this.#timer.refresh()
      if (bytes <= maxBytes) chunks.push(chunk)
      else this.#giveUp(new NetworkError('EMSGSIZE', 'the answer is too large'))
    })
    response.on('end', () => this.#answer(response, Buffer.concat(chunks)))
    response.on('error', (error) => this.#giveUp(asNetworkError(error)))
  }

  #giveUp(error: NetworkError): void {
    if (this.#isOver) return
    if (this.#response !== undefined) this.#answer(this.#response, undefined)
    else this.#result.reject(error)
    this.#end()
    this.#sent?.destroy()
  }

  #answer(response: http.IncomingMessage | http.InformationEvent, body: Buffer | undefined): void {
    this.#end()
    const header = (name: string) => response.headers[name]?.toString()
    this.#result.resolve({ status: response.statusCode ?? 0, header, body })
  }

  #end(): void {
    this.#isOver = true
    clearTimeout(this.#timer)
  }
}

function contextFor({ trusted, identity }: OutgoingHttpOptions): tls.SecureContext {
  const context = contexts.getOrInsertComputed(JSON.stringify([trusted, identity]), () =>
    tls.createSecureContext({
      ...(trusted === undefined
        ? {}
        : { ca: [...tls.getCACertificates(), trusted], allowPartialTrustChain: true }),
      ...(identity && { key: identity.privateKey, cert: identity.certificateChain }),
    }),
  )
  keepNewest(contexts, MAX_CONTEXTS)
  return context
}

function refused(host: string, reason = 'has no address'): NetworkError {
  return new NetworkError('EACCES', `${host} ${reason}`)
}

function cancelled(): NetworkError {
  return new NetworkError('ECANCELED', 'the client is closed')
}

function asNetworkError(error: NodeJS.ErrnoException): NetworkError {
  if (error instanceof NetworkError) return error
  // A name with several addresses fails with an error for each, and no message of its own.
  const { message } = error instanceof AggregateError ? (error.errors[0] as Error) : error
  // OpenSSL wraps its reason in codes and the names of its sources.
  const reason = /:SSL routines:[^:]*:([^:]+)/.exec(message)?.[1]
  if (reason !== undefined) return new NetworkError('ETLS', `TLS: ${reason}`)
  return new NetworkError(error.code ?? 'EIO', message)
}
