import { errorText } from '../base/error-text.ts'
import { IN_USE_BY } from '../base/known-phrases.ts'
import type { HttpLimits, HttpRequest, HttpResponse } from './http.ts'
import type { Socket } from './socket.ts'

export type * from './http.ts'
export type * from './socket.ts'

/**
 * The outside world, passed in as an argument. No code outside `env/` and `cli/commands/` accesses
 * time, randomness, disk or network directly, so a whole broker can be simulated from a seed.
 */
export interface Env {
  readonly clock: Clock
  readonly random: Random
  readonly disk: Disk
  readonly network: Network
  readonly http: Http
  readonly logger: Logger
}

export interface Clock {
  /** Wall-clock time in ms since 1970. Only for record timestamps, retention and expiry dates. */
  now(): number
  /** How far a test that fakes `Date` has set `now` back. Native clients keep the real date. */
  fakedBackMs?(): number
  /** Monotonic time in ms. For all timeouts and measured durations. */
  monotonicMs(): number
  /** Runs `run` once after `delayMs`. A pending timer does not keep the process alive. */
  after(delayMs: number, run: () => void): Timer
  /** Runs `run` after the I/O callbacks of this turn of the event loop. */
  endOfTick(run: () => void): void
  /** Gives turns to bulk work. All clocks of one event loop have the same scheduler. */
  readonly scheduler: Scheduler
}

/** Gives live traffic its turn before bulk work; see scheduler.ts. */
export interface Scheduler {
  /** Must be called for each write to a log. Small ones show that there is live traffic. */
  noteWrite(sizeBytes: number): void
  readonly hasLiveTraffic: boolean
  /** The budget of bulk work on a device: the bytes in flight for each kind of call. */
  readonly deviceBytes: number
  /** Asks for a step of bulk work on the event loop. Returns undefined if it may start at once. */
  turn(sizeBytes: number): Promise<void> | undefined
}

export interface Timer {
  cancel(): void
}

export interface Random {
  /** Returns a uniformly distributed integer in [0, limit). */
  below(limit: number): number
  bytes(length: number): Buffer
}

/**
 * Synchronous calls are for operations that the page cache serves in microseconds (open, stat,
 * small reads and writes). Asynchronous ones may wait for the device. Errors are `DiskError`.
 */
export interface Disk {
  /** Creates the directory and its missing parents. Returns false if it exists. */
  makeDirectory(path: string): boolean
  /** Returns the entries of a directory, sorted by name; none if the directory does not exist. */
  list(path: string): DirectoryEntry[]
  /**
   * `create` opens for reading and writing and creates missing files; `existing` does not create
   * them; `read` is read-only.
   */
  open(path: string, mode: 'create' | 'existing' | 'read'): DiskFile
  /** Like `open` with `create`, on another thread. Missing where calls cannot block. */
  create?(path: string): Promise<DiskFile>
  /** Returns the content of a small file, or undefined if it does not exist. */
  readWhole(path: string): Buffer | undefined
  /**
   * Opens a file, reads as `DiskFile.read` does, and closes it, all on another thread. With
   * `isDirect`, the bytes come from the device and stay out of the page cache, where the system
   * allows that. Missing where there is no device.
   */
  readPart?(path: string, target: Buffer, position: number, isDirect: boolean): Promise<number>
  /**
   * Replaces a small file atomically: after a crash it has either the old or the new content.
   * Writes a temporary file, syncs it, renames it, and syncs the directory.
   */
  replaceWhole(path: string, content: Buffer): Promise<void>
  /** Renames within the disk. Durable after `syncDirectory` of the parent directories. */
  rename(from: string, to: string): void
  /** Removes a file, or a directory with its content. Does nothing if it does not exist. */
  remove(path: string): Promise<void>
  /** Makes file creations, renames and removals in the directory durable. */
  syncDirectory(path: string): Promise<void>
  /** Lets the writes and syncs of this file, or of the files in this folder, go before all others. */
  prioritize?(path: string): void
  /** Returns how many syncs have completed below a locked directory. */
  completedSyncs?(directory: string): number
  /** How many file descriptors this node may use in all. Absent where files take none. */
  descriptorLimit?(): number
  /** Reports whether a device is so slow at present that synchronous calls might wait for it. */
  isSlow?(): boolean
  /**
   * Makes a test change in the directory on another thread, and resolves when it is done, so that a
   * synchronous change is unlikely to block. Never rejects. Absent if calls cannot block.
   */
  whenWritable?(directory: string): Promise<void>
  /**
   * Measures the file system that contains the directory. A disk with a device does that on another
   * thread, which waits while the file system is frozen or its server is away.
   */
  space(directory: string): DiskSpace | Promise<DiskSpace>
  /**
   * Locks the directory for this process until `release`. Rejects with `DirectoryInUse` if another
   * running process has locked it; locks of killed processes do not count.
   */
  lockDirectory(path: string): Promise<DirectoryLock>
  /**
   * Returns a text that no copy of the directory has, on any machine. It stays the same until the
   * machine restarts. Missing where that cannot be known.
   */
  identityOf?(path: string): string
}

export interface DiskSpace {
  readonly freeBytes: number
  readonly totalBytes: number
}

export interface DirectoryEntry {
  readonly name: string
  readonly isDirectory: boolean
  /** True for a symbolic link. The other fields describe its target. */
  readonly isLink?: boolean
  /** Current size; 0 for directories and removed files. */
  readonly sizeBytes: number
  /** Time of the last modification, if the disk records it. */
  readonly modifiedMs?: number | undefined
}

export interface DirectoryLock {
  /** Releases the lock. Further calls do nothing. */
  release(): void
}

export interface DiskFile {
  readonly path: string
  sizeBytes(): number
  /**
   * Reads into `target` from `position`. Returns the number of bytes read, which is lower only at
   * the end of the file.
   */
  readSync(target: Buffer, position: number): number
  read(target: Buffer, position: number): Promise<number>
  /**
   * Reports whether a socket that `sendsFiles` can send this part without waiting for the device:
   * whether the page cache has it.
   */
  canSend(position: number, length: number): boolean
  /** Reports whether reading this part is known to wait for a device. Missing without one. */
  isCold?(position: number, length: number): boolean
  /** Writes the whole chunk at `position`, or throws. */
  writeSync(chunk: Buffer, position: number): void
  /**
   * Writes the chunks in order from `position`, or rejects. They must not change in the meantime.
   */
  write(chunks: readonly Buffer[], position: number): Promise<void>
  /** Calls fdatasync: resolves when everything written before the call survives a power failure. */
  sync(): Promise<void>
  /**
   * Replaces whole pages of 4 KiB within the file, faster than `write` and `sync` would. Resolves
   * to true once the pages are durable, or to false if the caller must use `write` and `sync`
   * instead. No other call may write to the file meanwhile.
   */
  overwrite?(pages: Buffer, position: number): Promise<boolean>
  truncate(sizeBytes: number): void
  /** Closes the file. Further calls do nothing. */
  close(): void
}

/** Location of another machine: in a directly connected network, the default gateway, or beyond. */
export type PeerLocation = 'neighbour' | 'gateway' | 'beyond'

export interface Network {
  /**
   * Resolves when the listener accepts connections. Rejects with `NetworkError`. Port 0 selects a
   * free port. With `tls`, sockets are passed to `accept` before their handshake, which `start`
   * begins. A listener on 127.0.0.1, 0.0.0.0 or `localhost` takes both addresses of `localhost`.
   */
  listen(
    host: string,
    port: number,
    accept: (socket: Socket) => void,
    tls?: TlsServerSettings,
  ): Promise<Listener>
  /**
   * Resolves when connected; with `tls`, after the handshake and the verification of the server.
   * An IP address for which `refuseAddress` returns a reason is not dialled: the error is EACCES.
   */
  connect(
    host: string,
    port: number,
    tls?: TlsClientSettings,
    refuseAddress?: (address: string) => string | undefined,
  ): Promise<Socket>
}

/**
 * Settings for one end of a TLS connection. All texts are PEM. Only TLS 1.2 and 1.3 are supported.
 */
export interface TlsSettings {
  /** Key and certificate of this end; required for servers. */
  readonly identity?: TlsIdentity
  /** CA certificates, one of which must have signed the certificate of the other end. */
  readonly trusted?: string
  readonly protocols: readonly TlsProtocol[]
  /** The cipher suites, by their OpenSSL or IANA (Java) names. Empty for Node's defaults. */
  readonly cipherSuites: readonly string[]
}

export type TlsProtocol = 'TLSv1.2' | 'TLSv1.3'

export interface TlsIdentity {
  readonly privateKey: string
  /** The certificate itself, followed by the intermediate certificates. */
  readonly certificateChain: string
}

export interface TlsServerSettings extends TlsSettings {
  readonly identity: TlsIdentity
  readonly clientAuth: 'required' | 'requested' | 'none'
}

export interface TlsClientSettings extends TlsSettings {
  /**
   * Host name or address that the server's certificate must match. Undefined to accept any trusted
   * certificate.
   */
  readonly serverName?: string
}

export interface Listener {
  readonly port: number
  /** Changes the TLS settings for new connections. Throws `NetworkError` if they are invalid. */
  renewTls(settings: TlsServerSettings): void
  /** Stops accepting connections. Open sockets are not closed. */
  close(): Promise<void>
}

export interface Http {
  /**
   * Resolves when the port accepts connections. Rejects with `NetworkError` if it is not available,
   * and with `TlsError`.
   */
  listen(options: HttpListenOptions): Promise<HttpListener>
  /** Resolves to a client with connections of its own. */
  client(options: OutgoingHttpOptions): Promise<OutgoingHttp>
}

export interface OutgoingHttpOptions {
  /** CA certificates in PEM, besides the well-known ones. */
  readonly trusted?: string | undefined
  readonly identity?: TlsIdentity | undefined
  /** Whether the server's certificate must match the host name. The default is true. */
  readonly verifiesHostName?: boolean | undefined
  /** Returns why an IP address must not be dialled. Names are resolved for each connection. */
  readonly refuseAddress?: ((address: string) => string | undefined) | undefined
}

/** An HTTP client that keeps its connections open. It uses no proxy. */
export interface OutgoingHttp {
  /**
   * Resolves for any status. Rejects with `NetworkError` if none arrives, with the code ETIMEDOUT
   * after the timeout, ECERT for a certificate that is not trusted, and ETLS for any other failure
   * of TLS. A request is sent again if the server had closed its idle connection.
   */
  request(request: OutgoingRequest): Promise<IncomingResponse>
  /** Closes all connections. Requests in progress and later ones fail with ECANCELED. */
  close(): void
}

export interface OutgoingRequest {
  readonly method: string
  readonly url: URL
  /** The headers to send, except `host` and `content-length`, which the client adds. */
  readonly headers: Readonly<Record<string, string>>
  readonly body: Buffer
  /** The limit from the name lookup to the end of the response, by the machine's real clock. */
  readonly timeoutMs: number
  /** If true, `timeoutMs` begins anew with each part of the body, within `slowestTransferMs`. */
  readonly allowsSlowBody?: boolean | undefined
  /** The limit on the size of the response's body. Beyond it, the connection is closed. */
  readonly maxBytes: number
  /** An interim status that counts as the response. The connection is then closed. */
  readonly finalInterimStatus?: number | undefined
}

export interface IncomingResponse {
  readonly status: number
  /** Returns the value of a header. `name` must be in lower case. */
  header(name: string): string | undefined
  /** The response's body, or undefined if it was too large, late or incomplete. */
  readonly body: Buffer | undefined
}

/** The protocols that a port serves besides HTTP/1.1, told apart by a client's first bytes. */
export interface HttpPortSharing {
  /** Serves HTTP/2 too: without TLS to clients that begin with it, with TLS by ALPN. */
  readonly http2?: boolean | undefined
  /**
   * Takes the connections whose first byte, after TLS, cannot begin a request. The socket delivers
   * that byte too. The limits on connections count them, and closing the port destroys them.
   */
  readonly otherProtocol?: ((socket: Socket) => void) | undefined
  /**
   * Makes a port without `tls` accept TLS too. Called for the first client that begins a handshake,
   * and again only if it has rejected, which is reported to `failed`.
   */
  readonly optionalTls?: (() => Promise<TlsServerSettings>) | undefined
  /**
   * If set, no port is opened: another server accepts the connections, with its own TLS, and hands
   * them over. This callback receives the function that serves such a connection.
   */
  readonly relayed?: ((serve: (socket: Socket, remoteAddress: string) => void) => void) | undefined
}

/** A client that has connected to a Kafka listener, and that the broker relays to a service. */
export interface RelayedClient {
  readonly protocol: 'amqp' | 'http'
  readonly remoteAddress: string
}

export interface HttpListenOptions extends HttpPortSharing {
  /** The address to listen on, or an empty string for all interfaces. */
  readonly host: string
  /** The port to listen on, or 0 for any free port. */
  readonly port: number
  /** If set, the port serves HTTPS. */
  readonly tls?: TlsServerSettings | undefined
  readonly limits: HttpLimits
  readonly respond: (request: HttpRequest) => Promise<HttpResponse>
  /** Answers instead of `respond` when there are too many connections. The default is a 503. */
  readonly refuse?: (request: HttpRequest, reason: string) => HttpResponse
  /** Called if `respond` rejects, which gives a 500, or if a streamed body fails. Both are bugs. */
  readonly failed: (error: unknown) => void
  /** Gets the warning that the port is open on only one address of `localhost`. */
  readonly logger?: Logger
}

export interface HttpListener extends Listener {
  readonly address: string
  /** Stops listening, and closes all connections, even those with a request in progress. */
  close(): Promise<void>
}

/** Another thread, which runs its own script and shares no memory with this one. */
export interface Thread {
  /** Sends a message, which is copied and must be plain data. */
  tell(message: object): void
  /** Ends the thread at once, even if it is busy. */
  end(): void
}

/** Starts a thread. `failed` is called if it ends without `end`. */
export type StartThread = (
  heard: (message: unknown) => void,
  failed: (error: Error) => void,
) => Thread

/** A process of its own, for work that may need any amount of time or memory. */
export interface Worker extends Thread {
  /** Sets whether the worker keeps this process alive. At first it does. */
  keepProcessAlive(isKept: boolean): void
  /** Returns how long it has waited for a processor in all; 0 if the system does not tell. */
  processorWaitMs?(): number
  /** Like `end` for a worker without a job, whose process may then serve another owner. */
  release?(): void
  /** True if the process has served another owner. It is ready, and does not say so again. */
  readonly isReused?: boolean
}

export interface WorkerOptions {
  readonly heapMegabytes: number
  readonly heard: (message: unknown) => void
  /** Called if the worker ends without a call of `end`. */
  readonly failed: (error: Error, isOutOfMemory: boolean) => void
}

/** Starts a worker with one of the scripts in the package. */
export type StartWorker = (script: string, options: WorkerOptions) => Worker

/**
 * The part of pino's interface in use. Messages are constant; values are passed as fields, with
 * their units.
 */
export interface Logger {
  readonly level: string
  trace(fields: object, message: string): void
  debug(fields: object, message: string): void
  info(fields: object, message: string): void
  warn(fields: object, message: string): void
  error(fields: object, message: string): void
  isLevelEnabled(level: string): boolean
  child(fields: Record<string, unknown>): Logger
}

/** A failed disk operation; `code` is the system's error code (ENOSPC, EIO, EACCES, …). */
export class DiskError extends Error {
  override readonly name: string = 'DiskError'
  readonly code: string
  readonly path: string

  constructor(code: string, path: string, operation: string, options?: ErrorOptions) {
    const message =
      code === 'UNKNOWN' && options?.cause !== undefined
        ? `${operation} failed on ${path}: ${errorText(options.cause)}`
        : `${operation} failed with ${code} on ${path}`
    super(message, options)
    this.code = code
    this.path = path
  }
}

export class DirectoryInUse extends Error {
  override readonly name = 'DirectoryInUse'

  constructor(path: string, holder: string) {
    super(`${path} is ${IN_USE_BY} ${holder}`)
  }
}

export class NetworkError extends Error {
  override readonly name: string = 'NetworkError'
  /** The system's error code, such as ECONNREFUSED, EADDRINUSE or ECONNRESET. */
  readonly code: string

  constructor(code: string, message: string, options?: ErrorOptions) {
    super(message, options)
    this.code = code
  }
}

export function isUnknownName(error: unknown): boolean {
  return error instanceof NetworkError && /^(ENOTFOUND|EAI_AGAIN)$/.test(error.code)
}

/**
 * A TLS error, caused by the settings of this end or during the handshake. Its message is written
 * for users.
 */
export class TlsError extends NetworkError {
  override readonly name = 'TlsError'
}
