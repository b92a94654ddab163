import { ErrorCode } from '#protocol'
import type { Endpoint } from '../base/host-port.ts'
import { NetworkError, TlsError } from '../env/env.ts'
import { within } from '../env/pause.ts'
import { BrokerConnection } from './broker-connection.ts'
import type { ClientSettings } from './client-settings.ts'
import type { ClientWorld } from './dial.ts'

/** How many of the following ports are asked. A cluster of nine nodes survives the loss of four. */
const PORTS = 4
/** How long the first node may be silent before its neighbours are asked. */
const SILENT_MS = 1_000
const LOOPBACK = new Set(['localhost', '127.0.0.1', '::1'])

/**
 * Resolves to `first`, which is on this machine, if `connecting` reaches it. If it is down or
 * silent, resolves to a broker of its cluster on one of the following ports. Without such a
 * neighbour it settles as `connecting` does.
 */
export async function firstOrNeighbour(
  world: ClientWorld,
  settings: ClientSettings,
  first: Endpoint,
  connecting: Promise<unknown>,
): Promise<Endpoint> {
  const reached = connecting.then(() => first)
  try {
    const early = await within(world.clock, SILENT_MS, reached, () => undefined)
    if (early !== undefined) return early
  } catch (error) {
    if (!(error instanceof NetworkError) || error instanceof TlsError) throw error
  }
  const neighbours = Array.from({ length: PORTS }, (_, index) =>
    requireNeighbour(world, settings, first, { ...first, port: first.port + 1 + index }),
  )
  return Promise.any([reached, ...neighbours]).catch(() => reached)
}

/** Resolves to `candidate` if its cluster has a broker at `first`, even a fenced one. */
async function requireNeighbour(
  world: ClientWorld,
  settings: ClientSettings,
  first: Endpoint,
  candidate: Endpoint,
): Promise<Endpoint> {
  // The timeouts are short, since the port may belong to a program that never answers.
  const brief = { ...settings, requestTimeoutMs: SILENT_MS }
  const connection = await BrokerConnection.open(world, candidate, brief)
  try {
    const { errorCode, brokers } = await connection.request('DescribeCluster', {
      includeClusterAuthorizedOperations: false,
      includeFencedBrokers: (connection.versionOf('DescribeCluster') ?? 0) >= 2,
    })
    const hasFirst = brokers.some(({ host, port }) => LOOPBACK.has(host) && port === first.port)
    if (errorCode === ErrorCode.NONE && hasFirst) return candidate
    throw new Error(`the broker on port ${candidate.port} belongs to another cluster`)
  } finally {
    connection.close()
  }
}
