import {
  createServer,
  type IncomingMessage,
  type Server,
  type ServerOptions,
  type ServerResponse,
} from 'node:http'
import type { AddressInfo } from 'node:net'
import { NetworkError, TlsError, type TlsServerSettings } from '../env.ts'
import { printedAddress } from './network.ts'

/** A request before its body. */
export interface HttpHead {
  readonly method: string
  /** Path without the query, such as '/v1/status/ready'. */
  readonly path: string
  readonly query: URLSearchParams
  /** The name and port that the client used, from its Host header. */
  readonly host: string
  /** From the header of this name. */
  readonly authorization: string | undefined
  /** The client's certificate in DER, if it has one that was verified. */
  readonly certificate: Buffer | undefined
  readonly remoteAddress: string
}

export interface HttpRequest extends HttpHead {
  /** Decoded as UTF-8. */
  readonly body: string
}

export interface HttpResponse {
  readonly status: number
  readonly contentType: string
  readonly body: string
  /** How to authenticate, for the header www-authenticate. */
  readonly challenge?: string
}

export interface HttpOptions {
  /** Serves HTTPS. */
  readonly tls?: TlsServerSettings | undefined
  /** Called before the body is read. A response refuses the request. */
  readonly refusal?: ((head: HttpHead) => Promise<HttpResponse | undefined>) | undefined
}

export interface HttpServer {
  readonly port: number
  /** Applies to new connections. Throws `TlsError`. */
  renewTls(settings: TlsServerSettings): void
  /** Also closes connections with requests in progress. */
  close(): Promise<void>
}

const MAX_BODY_BYTES = 1024 * 1024
const TOO_LARGE: HttpResponse = {
  status: 413,
  contentType: 'text/plain',
  body: `a body has at most ${MAX_BODY_BYTES} bytes\n`,
}
const MAX_CONNECTIONS = 256
/** Of one address, so that a single client cannot lock out all others. */
const MAX_OF_ADDRESS = 192
/**
 * Together with the interval between two checks, clients hold a connection for less than 10 s
 * without a whole request.
 */
const REQUEST_TIMEOUT_MS = 8_000
const CHECK_INTERVAL_MS = 1_000
/**
 * The address of a page of records names an offset for each partition, and there may be thousands.
 */
const MAX_HEADER_BYTES = 256 * 1024

const REASONS: ReadonlyMap<string | undefined, string> = new Map([
  ['EADDRINUSE', 'the port is in use'],
  ['EACCES', 'permission denied'],
])

/**
 * Rejects with `NetworkError` if the port is not available, and with `TlsError`. If `respond`
 * rejects, which is a bug, calls `failed` and sends a 500.
 */
export async function serveHttp(
  host: string,
  port: number,
  respond: (request: HttpRequest) => Promise<HttpResponse>,
  failed: (error: unknown) => void,
  { tls, refusal }: HttpOptions = {},
): Promise<HttpServer> {
  const orFailure = <Response>(response: Promise<Response>) =>
    response.catch((error: unknown): HttpResponse => {
      failed(error)
      return { status: 500, contentType: 'text/plain', body: 'unexpected failure\n' }
    })
  const reply = async (
    incoming: IncomingMessage,
    outgoing: ServerResponse,
    certificate?: Buffer,
  ) => {
    const head = { ...headOf(incoming), certificate }
    const refused = refusal && (await orFailure(refusal(head)))
    // The body is thrown away as it arrives.
    if (refused !== undefined) return send(outgoing, refused)
    const body = await bodyOf(incoming)
    send(outgoing, body === undefined ? TOO_LARGE : await orFailure(respond({ ...head, body })))
  }
  const { server, renewTls } = await serverFor(tls, (incoming, outgoing, certificate) => {
    // The client has left in the middle of its request, or its address is none.
    reply(incoming, outgoing, certificate).catch(() => outgoing.destroy())
  })
  server.maxConnections = MAX_CONNECTIONS
  limitAddresses(server)
  return new Promise((resolve, reject) => {
    const refused = (error: NodeJS.ErrnoException) => {
      const message = `cannot serve HTTP on ${host}:${port}: ${REASONS.get(error.code) ?? error.message}`
      reject(new NetworkError(error.code ?? 'UNKNOWN', message, { cause: error }))
    }
    server.once('error', refused)
    server.listen(port, host, () => {
      server.off('error', refused)
      // Reports a failed accept; without a listener the event would end the process.
      server.on('error', failed)
      // The address of a server on a TCP port always has this type.
      const address = server.address() as AddressInfo
      resolve({ port: address.port, renewTls, close: () => close(server) })
    })
  })
}

/** Refuses further connections of an address that has `MAX_OF_ADDRESS`. */
function limitAddresses(server: Server): void {
  const counts = new Map<string | undefined, number>()
  server.on('connection', (socket) => {
    const { remoteAddress } = socket
    const count = counts.get(remoteAddress) ?? 0
    if (count >= MAX_OF_ADDRESS) {
      socket.destroy()
      return
    }
    counts.set(remoteAddress, count + 1)
    socket.once('close', () => {
      const left = (counts.get(remoteAddress) ?? 0) - 1
      if (left === 0) counts.delete(remoteAddress)
      else counts.set(remoteAddress, left)
    })
  })
}

function close(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve())
    server.closeAllConnections()
  })
}

async function serverFor(
  tls: TlsServerSettings | undefined,
  respond: (incoming: IncomingMessage, outgoing: ServerResponse, certificate?: Buffer) => void,
) {
  const limits: ServerOptions = {
    requestTimeout: REQUEST_TIMEOUT_MS,
    headersTimeout: REQUEST_TIMEOUT_MS,
    connectionsCheckingInterval: CHECK_INTERVAL_MS,
    maxHeaderSize: MAX_HEADER_BYTES,
  }
  if (tls === undefined) {
    const renewTls = () => {
      throw new TlsError('NO_TLS', 'the port has no TLS')
    }
    return { server: createServer(limits, (...both) => respond(...both)), renewTls }
  }
  // Loaded on demand, like everything for TLS.
  const [https, { certificateOf, renewServer, serverOptions }] = await Promise.all([
    import('node:https'),
    import('./network-tls.ts'),
  ])
  const server = https.createServer({ ...limits, ...serverOptions(tls) }, (incoming, outgoing) =>
    respond(incoming, outgoing, certificateOf(incoming.socket)),
  )
  return { server, renewTls: (settings: TlsServerSettings) => renewServer(server, settings) }
}

function headOf({ url = '/', method = 'GET', headers, socket }: IncomingMessage) {
  // `//` is a path here, and to URL the beginning of a host.
  const target = url.startsWith('/') ? `http://localhost${url}` : url
  const { pathname, searchParams } = new URL(target, 'http://localhost')
  return {
    method,
    path: pathname,
    query: searchParams,
    host: headers.host ?? '',
    authorization: headers.authorization,
    remoteAddress: printedAddress(socket.remoteAddress),
  }
}

/** Undefined when it is too large. Rejects when the client does not end it. */
async function bodyOf(incoming: IncomingMessage): Promise<string | undefined> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of incoming) {
    bytes += chunk.length
    if (bytes > MAX_BODY_BYTES) return undefined
    chunks.push(chunk)
  }
  return Buffer.concat(chunks).toString('utf8')
}

function send(
  outgoing: ServerResponse,
  { status, contentType, body, challenge }: HttpResponse,
): void {
  outgoing.writeHead(status, {
    'content-type': contentType,
    'cache-control': 'no-store',
    ...(challenge === undefined ? {} : { 'www-authenticate': challenge }),
  })
  outgoing.end(body)
}
