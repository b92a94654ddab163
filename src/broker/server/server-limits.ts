import type { BrokerConfig } from '../../config/broker-config.ts'
import { connectionOverrides } from '../../config/connection-overrides.ts'

/** The limits on listeners and connections, from the current configuration. */
export interface ServerLimits {
  readonly maxConnections: number
  readonly maxConnectionsPerAddress: number
  /** Limits for individual addresses, which replace `maxConnectionsPerAddress`. */
  readonly addressOverrides: ReadonlyMap<string, number>
  /** How long a connection may be idle before it is closed. A negative value means no limit. */
  readonly idleMs: number
  /** The time that a new connection has to authenticate. */
  readonly handshakeMs: number
  readonly frameMs: number
  readonly frameMinBytesPerSecond: number
  readonly writeStallMs: number
  /** While a connection has this many bytes of unsent responses, its next request waits. */
  readonly connectionResponseBytes: number
  readonly beforeAuthenticationBytes: number
}

/** Default share of the file descriptors for connections; the rest is for segments and indexes. */
const CONNECTION_SHARE_OF_FILES = 0.6
/** Default share of all connections that one address may use. */
const SHARE_OF_ADDRESS = 0.9
/**
 * Maximum number of connections delayed by the creation rate; further ones are refused. Equal to
 * the kernel's default backlog.
 */
export const MAX_WAITING_CONNECTIONS = 4096
/** Connections reserved for internal listeners, so that clients cannot lock out other brokers. */
export const RESERVED_CONNECTIONS = 32
/**
 * Maximum number of Produce requests of one connection in progress. Java clients send 5; librdkafka
 * has no limit.
 */
export const MAX_PIPELINED_REQUESTS = 64
/**
 * Maximum number of requests of one connection started per turn, so that a flood of tiny ones does
 * not block the event loop.
 */
export const MAX_REQUESTS_PER_TURN = 64
/** The time after which a connection starts no more requests in one turn of the event loop. */
export const MAX_MS_PER_TURN = 3
/**
 * Default limit on the memory for unread answers of all clients together. Above it, the connections
 * that have not read for longest are closed.
 */
export const MAX_UNREAD_BYTES = 512 * 1024 * 1024
/** While fetches wait for memory, a client that has read nothing for this long is closed. */
export const STALLED_MS = 2_000

export function serverLimits(config: BrokerConfig, openFiles: number | undefined): ServerLimits {
  const affordable =
    openFiles === undefined ? Infinity : Math.floor(openFiles * CONNECTION_SHARE_OF_FILES)
  const maxConnections = Math.min(config.get('max.connections'), affordable)
  return {
    maxConnections,
    maxConnectionsPerAddress: config.isSet('max.connections.per.ip')
      ? config.get('max.connections.per.ip')
      : Math.ceil(maxConnections * SHARE_OF_ADDRESS),
    addressOverrides: connectionOverrides(config.get('max.connections.per.ip.overrides')),
    idleMs: config.get('connections.max.idle.ms'),
    handshakeMs: config.get('ottla.connection.handshake.timeout.ms'),
    frameMs: config.get('ottla.connection.frame.timeout.ms'),
    frameMinBytesPerSecond: config.get('ottla.connection.frame.min.bytes.per.second'),
    writeStallMs: config.get('ottla.connection.write.timeout.ms'),
    beforeAuthenticationBytes: Math.min(
      config.get('sasl.server.max.receive.size'),
      config.get('socket.request.max.bytes'),
    ),
    connectionResponseBytes: config.get('ottla.connection.queued.response.max.bytes'),
  }
}

/** Returns the limit on the memory for requests that holds now. */
export function requestMemoryBytes({ memory }: BrokerConfig): number {
  const bytes = memory.requestBytes
  return bytes < 0 ? Number.MAX_VALUE : bytes
}

/**
 * Returns the interval at which the deadlines of connections are checked. It is short enough for
 * all deadlines, and long enough to cost nothing with 10,000 connections.
 */
export function sweepIntervalMs(limits: ServerLimits): number {
  const deadlines = [limits.handshakeMs, limits.frameMs, limits.writeStallMs]
  if (limits.idleMs >= 0) deadlines.push(limits.idleMs)
  return Math.max(20, Math.min(1000, Math.floor(Math.min(...deadlines) / 4)))
}
