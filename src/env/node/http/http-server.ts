import {
  createServer,
  type IncomingMessage,
  type Server,
  type ServerOptions,
  type ServerResponse,
} from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { CANNOT_SERVE_HTTP, PORT_IN_USE } from '../../../base/known-phrases.ts'
import { isLoopback } from '../../../base/loopback.ts'
import {
  type HttpLimits,
  type HttpListener,
  type HttpListenOptions,
  NetworkError,
  TlsError,
  type TlsServerSettings,
} from '../../env.ts'
import { hasSecondAddress, listenOnBoth, warnOfMissed } from '../net/localhost.ts'
import { Admission, IDLE_MS } from './http-admission.ts'
import { NodeHttpRequest } from './http-request.ts'
import { BAD_TARGET, closeWithConnection, FAILURE, sendResponse } from './http-response.ts'
import { exemptStreams, receiveStream } from './http-streamed-request.ts'
import { UpgradableMessage, Upgrades } from './http-upgrades.ts'
import type { Entrance } from './shared-port.ts'

/** How often in the shortest time limit Node looks for requests that take too long. */
const CHECKS_PER_TIMEOUT = 8

const REASONS: ReadonlyMap<string | undefined, string> = new Map([
  ['EADDRINUSE', PORT_IN_USE],
  ['EACCES', 'permission denied'],
])

export async function listen(options: HttpListenOptions): Promise<HttpListener> {
  const { host, port, limits, respond, failed } = options
  const upgrades = new Upgrades(limits.sendTimeoutMs)
  const admission = new Admission(options)
  const serve = async (
    incoming: IncomingMessage,
    outgoing: ServerResponse,
    certificate?: Buffer,
  ) => {
    closeWithConnection(outgoing)
    const request = NodeHttpRequest.of(incoming, outgoing, certificate)
    const admitted = admission.of(incoming.socket)
    if (admitted === undefined) {
      outgoing.shouldKeepAlive = false
      const refusal = request === undefined ? BAD_TARGET : admission.refusalOf(request)
      return sendResponse(outgoing, refusal, limits.sendTimeoutMs)
    }
    admitted.requestBegan()
    outgoing.on('finish', () => admitted.requestEnded())
    const response = request === undefined ? BAD_TARGET : await respond(request)
    if (response.webSocket !== undefined && upgrades.has(incoming)) {
      return upgrades.accept(incoming, response.webSocket)
    }
    if (response.webSocketBytes !== undefined && upgrades.has(incoming)) {
      const { acceptBytes } = await import('./web-socket-bytes.ts')
      const refusal = acceptBytes(incoming, certificate, response.webSocketBytes)
      return refusal && sendResponse(outgoing, refusal, limits.sendTimeoutMs)
    }
    const sent = sendResponse(outgoing, response, limits.sendTimeoutMs)
    await (response.receivesStream === true ? receiveStream(incoming, limits, sent) : sent)
  }
  const serveOrFail: Serve = (incoming, outgoing, certificate) => {
    serve(incoming, outgoing, certificate).catch((error: unknown) => {
      failed(error)
      // Without its last chunk, the client can tell that a stream is incomplete.
      if (outgoing.headersSent) outgoing.destroy()
      else void sendResponse(outgoing, FAILURE, limits.sendTimeoutMs)
    })
  }
  const entrance = await entranceFor(options, upgrades, admission, serveOrFail)
  const { server, renewTls } = entrance
  if (options.relayed !== undefined) {
    const { serveRelayed } = await import('./relayed-http.ts')
    serveRelayed(server, options)
    const address = isLoopback(host) ? '127.0.0.1' : host
    return { address, port, renewTls, close: () => close(entrance, upgrades) }
  }
  const bound = await bind(entrance, options)
  return { ...bound, renewTls, close: () => close(entrance, upgrades) }
}

async function bind(
  { server, second, backlog }: Entrance,
  { host, port, failed, logger }: HttpListenOptions,
): Promise<Pick<HttpListener, 'address' | 'port'>> {
  const opening = listenOnBoth(server, second, { host, port, backlog })
  const missed = await opening.catch((error: NodeJS.ErrnoException) => {
    const message = `${CANNOT_SERVE_HTTP} on ${host}:${port}: ${REASONS.get(error.code) ?? error.message}`
    throw new NetworkError(error.code ?? 'UNKNOWN', message, { cause: error })
  })
  if (missed !== undefined) warnOfMissed(missed, logger)
  // This reports a failed accept. Without a listener, the event would end the process.
  for (const each of [server, second]) each?.on('error', failed)
  // The address of a server on a TCP port always has this type.
  const bound = server.address() as AddressInfo
  return { address: bound.address, port: bound.port }
}

async function close(entrance: Entrance, upgrades: Upgrades): Promise<void> {
  const closing = [entrance.server, entrance.second].map(
    (server) => server && new Promise((resolve) => server.close(resolve)),
  )
  upgrades.closeAll()
  entrance.closeConnections()
  await Promise.all(closing)
}

type Serve = (incoming: IncomingMessage, outgoing: ServerResponse, certificate?: Buffer) => void

async function entranceFor(
  options: HttpListenOptions,
  upgrades: Upgrades,
  admission: Admission,
  serve: Serve,
): Promise<Entrance> {
  const { host, http2, otherProtocol, optionalTls, relayed, limits, tls } = options
  const prepared = async (settings: TlsServerSettings | undefined, handle: Serve) => {
    const made = await serverFor(limits, settings, handle)
    exemptStreams(made.server)
    upgrades.serveOn(made.server)
    return made
  }
  const admit = (socket: Socket) => admission.add(socket)
  if (http2 === true || otherProtocol !== undefined || optionalTls !== undefined) {
    const { certificates, sharedEntrance } = await import('./shared-port.ts')
    const http1 = await prepared(undefined, (incoming, outgoing) =>
      serve(incoming, outgoing, certificates.get(incoming.socket)),
    )
    const entrance = await sharedEntrance(options, http1.server, admission)
    entrance.server.on('connection', admit)
    return entrance
  }
  const first = await prepared(tls, serve)
  const hasSecond = relayed === undefined && hasSecondAddress(host)
  const all = hasSecond ? [first, await prepared(tls, serve)] : [first]
  for (const { server } of all) server.on('connection', admit)
  return {
    server: first.server,
    second: all[1]?.server,
    renewTls: (settings) => {
      for (const each of all) each.renewTls(settings)
    },
    closeConnections: () => {
      for (const { server } of all) server.closeAllConnections()
    },
  }
}

async function serverFor(
  limits: HttpLimits,
  tls: TlsServerSettings | undefined,
  serve: Serve,
): Promise<{ server: Server; renewTls: HttpListener['renewTls'] }> {
  const { headersTimeoutMs = limits.receiveTimeoutMs } = limits
  const options: ServerOptions = {
    IncomingMessage: UpgradableMessage,
    requestTimeout: limits.receiveTimeoutMs,
    headersTimeout: headersTimeoutMs,
    keepAliveTimeout: limits.idleMs ?? IDLE_MS,
    connectionsCheckingInterval: Math.ceil(headersTimeoutMs / CHECKS_PER_TIMEOUT),
    maxHeaderSize: limits.maxHeaderBytes,
  }
  if (tls === undefined) {
    const renewTls = () => {
      throw new TlsError('NO_TLS', 'the port has no TLS')
    }
    return { server: createServer(options, (...both) => serve(...both)), renewTls }
  }
  // These modules are loaded on demand, like everything for TLS.
  const [https, { allowPartialChains, certificateOf, renewServer, serverOptions }] =
    await Promise.all([import('node:https'), import('../net/network-tls.ts')])
  const secure = { ...options, ...serverOptions(tls), handshakeTimeout: headersTimeoutMs }
  const server = https.createServer(secure, (incoming, outgoing) =>
    serve(incoming, outgoing, certificateOf(incoming.socket)),
  )
  allowPartialChains(server, tls)
  return { server, renewTls: (settings: TlsServerSettings) => renewServer(server, settings) }
}
