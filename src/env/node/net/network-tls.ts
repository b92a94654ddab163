import { constants } from 'node:crypto'
import type net from 'node:net'
import timers from 'node:timers'
import tls from 'node:tls'
import type { Chunk } from '#protocol'
import { keepNewest } from '../../../base/keep-newest.ts'
import {
  type Socket,
  type SocketAddresses,
  type SocketReceiver,
  type TlsClientSettings,
  TlsError,
  type TlsServerSettings,
  type TlsSettings,
} from '../../env.ts'
import { BULK_BYTES } from '../../scheduler.ts'
import type { ReceiveBuffer } from '../../socket.ts'
import { scheduler } from '../clock.ts'
import { NodeSocket, type ReadingWay } from './network-socket.ts'

const HANDSHAKE_TIMEOUT_MS = 10_000
/**
 * Handshakes that begin in one turn of the event loop, each of which takes 1 to 2 ms. When a
 * thousand clients return after a restart, others would otherwise wait for all of them.
 */
const HANDSHAKES_PER_TURN = 4
const NO_HANDSHAKE = 'the client left during the handshake, or its certificate is not trusted'
/** OpenSSL's errors for SHA-1 signatures and keys below 2048 bits, which old test set-ups use. */
const TOO_WEAK = /md too weak|key too small|ee key too small/

const MAX_CLIENT_CONTEXTS = 16
/** A hundred trusted certificates take tenths of a second to parse, so connections share that. */
const clientContexts = new Map<string, tls.SecureContext>()

/** Returns the options for client certificates. `#secured` verifies an optional certificate. */
const certificateRules = ({ clientAuth }: TlsServerSettings) => ({
  requestCert: clientAuth !== 'none',
  rejectUnauthorized: clientAuth === 'required',
})

/**
 * The server side of TLS for one listener. It owns a tls.Server that does not listen itself:
 * accepted connections are passed to it, so that they are counted and limited before their
 * handshake.
 */
export class TlsAcceptor {
  readonly #server: tls.Server
  readonly #reading: ReadingWay
  /** Connections before the end of their handshake, by the addresses of both ends. */
  readonly #handshaking = new Map<string, TlsSocket>()
  readonly #handshake: (socket: net.Socket) => void

  /** Throws `TlsError` if the settings are invalid. */
  constructor(settings: TlsServerSettings, reading: ReadingWay) {
    this.#reading = reading
    this.#server = tls.createServer({
      ...serverOptions(settings),
      pauseOnConnect: true,
      noDelay: true,
    })
    allowPartialChains(this.#server, settings)
    this.#handshake = pacedHandshakes(this.#server)
    this.#server.on('secureConnection', (secure) => this.#secured(secure))
    this.#server.on('tlsClientError', (error, secure) => {
      this.#handshaking.get(endsOf(secure))?.failed(error)
    })
  }

  /** Changes the TLS settings for new connections. */
  renew(settings: TlsServerSettings): void {
    renewServer(this.#server, settings)
  }

  accept(socket: net.Socket, addresses: SocketAddresses): Socket {
    const key = endsOf(socket)
    const accepted = new TlsSocket(socket, addresses, this.#reading, () => {
      this.#handshaking.set(key, accepted)
      socket.setTimeout(HANDSHAKE_TIMEOUT_MS, () =>
        accepted.failed(new Error('no handshake in time')),
      )
      socket.once('readable', () => this.#begun(socket))
    })
    socket.on('close', () => {
      if (this.#handshaking.get(key) === accepted) this.#handshaking.delete(key)
    })
    return accepted
  }

  #begun(socket: net.Socket): void {
    socket.setTimeout(0)
    // The client has closed the connection without sending anything.
    if (socket.readableLength === 0) socket.destroy()
    else this.#handshake(socket)
  }

  #secured(secure: tls.TLSSocket): void {
    const key = endsOf(secure)
    const accepted = this.#handshaking.get(key)
    this.#handshaking.delete(key)
    if (accepted === undefined) {
      secure.destroy()
      return
    }
    const certificate = secure.getPeerX509Certificate()?.raw
    if (certificate !== undefined && !secure.authorized) {
      const why = String(secure.authorizationError)
      accepted.failed(new TlsError('UNTRUSTED', `the client's certificate is not trusted: ${why}`))
      return
    }
    accepted.secured(secure, certificate)
  }
}

/** Returns a function that passes a connection to `server`, with a few handshakes in each turn. */
export function pacedHandshakes(server: tls.Server): (socket: net.Socket) => void {
  const due: net.Socket[] = []
  const handshake = () => {
    for (const socket of due.splice(0, HANDSHAKES_PER_TURN)) {
      // What has been read already is passed on by node:tls.
      if (!socket.destroyed) server.emit('connection', socket)
    }
    if (due.length > 0) timers.setImmediate(handshake)
  }
  return (socket) => {
    if (due.push(socket) === 1) timers.setImmediate(handshake)
  }
}

/** The settings for a new server, which also needs `allowPartialChains`. Throws `TlsError`. */
export function serverOptions(settings: TlsServerSettings): tls.TlsOptions {
  return {
    ...withReadableErrors(() => contextOptions(settings)),
    ...certificateRules(settings),
    handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
  }
}

interface ServerWithContext extends tls.Server {
  readonly _sharedCreds?: { readonly context?: { setAllowPartialTrustChain?(): void } }
}

/** Applies the option `allowPartialTrustChain`, which Node's servers leave out of their context. */
export function allowPartialChains(server: ServerWithContext, { trusted }: TlsSettings): void {
  if (trusted !== undefined) server._sharedCreds?.context?.setAllowPartialTrustChain?.()
}

/** The client's certificate, if it was verified. */
export function certificateOf(socket: net.Socket): Buffer | undefined {
  const isVerified = socket instanceof tls.TLSSocket && socket.authorized
  return isVerified ? socket.getPeerX509Certificate()?.raw : undefined
}

/** Changes a server's TLS settings for new connections. Throws `TlsError`. */
export function renewServer(server: tls.Server, settings: TlsServerSettings): void {
  withReadableErrors(() => server.setSecureContext(contextOptions(settings)))
  allowPartialChains(server, settings)
  // node:tls copies these options to the server, and reads them there for each connection.
  Object.assign(server, certificateRules(settings))
}

/**
 * The client side of TLS. Resolves when the server's certificate has been verified; rejects with
 * `TlsError`.
 */
export function secureSocket(
  socket: net.Socket,
  addresses: SocketAddresses,
  settings: TlsClientSettings,
  reading: ReadingWay,
): Promise<Socket> {
  const { serverName } = settings
  return new Promise((resolve, reject) => {
    const secure = withReadableErrors(() =>
      tls.connect({
        secureContext: clientContext(settings),
        socket,
        ...(serverName === undefined || isAddress(serverName) ? {} : { servername: serverName }),
        checkServerIdentity: (_, certificate) =>
          serverName === undefined ? undefined : tls.checkServerIdentity(serverName, certificate),
      }),
    )
    const refused = (error: NodeJS.ErrnoException) => {
      secure.destroy()
      reject(handshakeError(error))
    }
    secure.once('error', refused)
    secure.once('secureConnect', () => {
      secure.off('error', refused)
      secure.pause()
      resolve(overTls(secure, addresses, reading, secure.getPeerX509Certificate()?.raw))
    })
  })
}

/**
 * Disables `_writev`, with which Node encrypts all queued data at once, on the event loop. Without
 * it, one slice (see `NodeSocket.write`) is encrypted at a time, while the client decrypts the
 * last. Node goes on to the next slice without serving other sockets, so each asks for a turn.
 */
function overTls(
  secure: tls.TLSSocket,
  addresses: SocketAddresses,
  reading: ReadingWay,
  certificate: Buffer | undefined,
): NodeSocket {
  const write = secure._write.bind(secure)
  const writeInTurn: typeof write = (slice: Buffer, encoding, done) => {
    const turn = secure.writableLength > BULK_BYTES ? scheduler.turn(slice.length) : undefined
    if (turn === undefined) write(slice, encoding, done)
    else void turn.then(() => write(slice, encoding, done))
  }
  Object.assign(secure, { _writev: undefined, _write: writeInTurn })
  return new NodeSocket({ addresses, socket: secure, reading }, certificate)
}

/** An accepted TLS connection: performs the handshake, then behaves like any other socket. */
class TlsSocket implements Socket {
  readonly addresses: SocketAddresses
  readonly #socket: net.Socket
  readonly #reading: ReadingWay
  readonly #handshake: () => void
  #receiver: SocketReceiver | undefined
  #secure: NodeSocket | undefined
  #paused = false
  #error: Error | undefined
  #closed = false
  /** True if this side closed the connection on purpose. */
  #dropped = false
  #isAcknowledgementDue = false

  constructor(
    socket: net.Socket,
    addresses: SocketAddresses,
    reading: ReadingWay,
    handshake: () => void,
  ) {
    this.addresses = addresses
    this.#socket = socket
    this.#reading = reading
    this.#handshake = handshake
    // An 'error' event without a listener would end the process. The error is reported with
    // 'close'.
    socket.on('error', (error) => {
      this.#error ??= error
    })
  }

  get peerCertificate(): Buffer | undefined {
    return this.#secure?.peerCertificate
  }

  start(receiver: SocketReceiver): void {
    this.#receiver = receiver
    this.#socket.on('close', () => {
      if (this.#secure === undefined) this.#close()
    })
    this.#handshake()
  }

  /** Called when the handshake is complete. */
  secured(secure: tls.TLSSocket, certificate: Buffer | undefined): void {
    if (this.#closed || this.#receiver === undefined) {
      secure.destroy()
      return
    }
    this.#secure = overTls(secure, this.addresses, this.#reading, certificate)
    if (this.#paused) this.#secure.pause()
    this.#secure.start(this.#receiver)
  }

  failed(error: Error): void {
    this.#error = handshakeError(error)
    this.#socket.destroy()
  }

  pause(): void {
    this.#paused = true
    this.#secure?.pause()
  }

  resume(): void {
    this.#paused = false
    this.#secure?.resume()
  }

  /**
   * Acknowledges once a millisecond. librdkafka writes dozens of TLS records for a request, and
   * Nagle's algorithm joins these only while they are not acknowledged.
   */
  acknowledge(): void {
    if (this.#isAcknowledgementDue) return
    this.#isAcknowledgementDue = true
    timers.setTimeout(() => {
      this.#isAcknowledgementDue = false
      this.#secure?.acknowledge()
    }, 1)
  }

  limitUnsent(bytes: number): void {
    this.#secure?.limitUnsent(bytes)
  }

  receiveBuffer(): ReceiveBuffer | undefined {
    return this.#secure?.receiveBuffer()
  }

  setReceiveBuffer(bytes: number): void {
    this.#secure?.setReceiveBuffer(bytes)
  }

  readonly sendsFiles = false

  write(chunks: readonly Chunk[], taken?: () => void): void {
    this.#secure?.write(chunks, taken)
  }

  get queuedBytes(): number {
    return this.#secure?.queuedBytes ?? 0
  }

  readonly queuedFileBytes = 0

  get writeProgress(): number {
    return this.#secure?.writeProgress ?? 0
  }

  end(): void {
    if (this.#secure === undefined) this.destroy()
    else this.#secure.end()
  }

  destroy(): void {
    this.#dropped = true
    if (this.#secure === undefined) this.#socket.destroy()
    else this.#secure.destroy()
  }

  #close(): void {
    if (this.#closed) return
    this.#closed = true
    // Health checks, and nodes that look whether this one is alive, connect and leave without a
    // word.
    const isProbe = this.#socket.bytesRead === 0
    // If a required certificate is not trusted, tls.Server closes the connection without an error.
    if (!this.#dropped && !isProbe) this.#error ??= new TlsError('NO_HANDSHAKE', NO_HANDSHAKE)
    this.#receiver?.closed(this.#error)
  }
}

function clientContext(settings: TlsSettings): tls.SecureContext {
  const { identity, trusted, protocols, cipherSuites } = settings
  const key = JSON.stringify([identity, trusted, protocols, cipherSuites])
  const make = () => tls.createSecureContext(contextOptions(settings))
  const context = clientContexts.getOrInsertComputed(key, make)
  keepNewest(clientContexts, MAX_CLIENT_CONTEXTS)
  return context
}

function contextOptions(settings: TlsSettings): tls.SecureContextOptions {
  const { identity, trusted, protocols, cipherSuites } = settings
  const newestFirst = [...protocols].sort().reverse()
  const options: tls.SecureContextOptions = {
    minVersion: newestFirst.at(-1) ?? 'TLSv1.2',
    maxVersion: newestFirst[0] ?? 'TLSv1.3',
    secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
    honorCipherOrder: true,
    ...(identity === undefined
      ? {}
      : { key: identity.privateKey, cert: identity.certificateChain }),
    // Each trusted certificate is an anchor, as in Java. OpenSSL would demand a self-signed one.
    ...(trusted === undefined ? {} : { ca: trusted, allowPartialTrustChain: true }),
    ...(cipherSuites.length === 0 ? {} : { ciphers: cipherSuites.map(openSslName).join(':') }),
  }
  try {
    tls.createSecureContext(options)
    return options
  } catch (error) {
    if (!(error instanceof Error) || !TOO_WEAK.test(error.message)) throw error
    // Kafka accepts these certificates, and their owners know that they are old or only for tests.
    return { ...options, ciphers: `${options.ciphers ?? 'DEFAULT'}:@SECLEVEL=0` }
  }
}

/**
 * Converts IANA names: TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384 is ECDHE-RSA-AES256-GCM-SHA384. TLS
 * 1.3 names are the same in both.
 */
export function openSslName(suite: string): string {
  const match = /^TLS_(.+)_WITH_(.+)$/s.exec(suite)
  if (match === null) return suite
  const [, exchange = '', cipher = ''] = match
  const name = cipher
    .replace(/^AES_(\d+)/, 'AES$1')
    .replace(/^3DES_EDE/, 'DES-CBC3')
    .replace('_CBC_', '_')
    .replace(/^CHACHA20_POLY1305_SHA256$/, 'CHACHA20_POLY1305')
  return [...(exchange === 'RSA' ? [] : [exchange]), name].join('_').replaceAll('_', '-')
}

function endsOf(socket: net.Socket): string {
  return `${socket.remoteAddress} ${socket.remotePort} ${socket.localAddress} ${socket.localPort}`
}

function isAddress(host: string): boolean {
  return host.includes(':') || /^[\d.]+$/.test(host)
}

function withReadableErrors<Value>(run: () => Value): Value {
  try {
    return run()
  } catch (error) {
    if (!(error instanceof Error)) throw error
    const code = 'code' in error ? String(error.code) : 'TLS'
    throw new TlsError(code, `TLS cannot be set up: ${reasonOf(error)}`, { cause: error })
  }
}

/** Explanations for errors that users can resolve. Others are reported in OpenSSL's words. */
const REASONS: ReadonlyMap<string, string> = new Map([
  ['ERR_SSL_WRONG_VERSION_NUMBER', 'the client does not speak TLS'],
  ['ERR_SSL_PACKET_LENGTH_TOO_LONG', 'the client does not speak TLS'],
  ['ERR_SSL_HTTP_REQUEST', 'the client speaks HTTP, not TLS'],
  ['ERR_SSL_UNSUPPORTED_PROTOCOL', 'no TLS version in common'],
  ['ERR_SSL_NO_SHARED_CIPHER', 'no cipher suite in common'],
  ['ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE', 'the client presents no certificate'],
  ['ERR_SSL_TLSV1_ALERT_UNKNOWN_CA', 'the client does not trust the certificate of this listener'],
  ['ERR_SSL_SSLV3_ALERT_CERTIFICATE_UNKNOWN', 'the client refuses the certificate'],
  ['ERR_SSL_SSL/TLS_ALERT_CERTIFICATE_UNKNOWN', 'the client refuses the certificate'],
  ['ECONNRESET', 'the client left during the handshake'],
])

function handshakeError(error: Error): TlsError {
  if (error instanceof TlsError) return error
  const code = 'code' in error ? String(error.code) : 'TLS'
  return new TlsError(code, REASONS.get(code) ?? reasonOf(error), { cause: error })
}

function reasonOf(error: Error): string {
  if ('reason' in error && typeof error.reason === 'string') return error.reason
  // Messages of OpenSSL end with a location in its source code.
  return error.message.split('\n')[0] ?? error.message
}
