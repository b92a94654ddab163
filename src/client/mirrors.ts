import type { MirrorAction, MirrorActions } from '#protocol'
import type { BrokerConnection } from './broker-connection.ts'
import { throwIfError } from './broker-error.ts'

/**
 * Sends an action for a mirror. The API is not advertised: Apache Kafka, and releases of Ottla
 * without mirrors, close the connection.
 */
export async function mirrorAction<Action extends MirrorAction>(
  connection: BrokerConnection,
  action: Action,
  name: string,
  details: MirrorActions[Action]['request'],
  timeoutMs?: number,
): Promise<MirrorActions[Action]['response']> {
  const request = { action, name, details: Buffer.from(JSON.stringify(details)) }
  const response = await connection.requestIn(0, 'OttlaMirror', request, timeoutMs)
  throwIfError(response)
  return JSON.parse(response.details.toString())
}

/** The timeout for creating or stopping a mirror, both of which wait for the source cluster. */
export const LONG_ACTION_MS = 300_000
