import { createHash } from 'node:crypto'
import { accepted } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { pause } from '../../../env/pause.ts'
import { HttpError } from '../../../http/http-error.ts'
import type { GroupOptions } from './options.ts'

const MARK = /-filter-[\da-f]{16}$/
/** A member with another filter may be about to leave. */
const PAUSES_MS = [50, 150, 400]

/** The client id of a node's member in the share group, which tells other nodes of its filter. */
export function memberClientId(clientId: string, { selection }: GroupOptions): string {
  if (selection.hasAllRecords) return clientId
  const hash = createHash('sha256').update(selection.recordsName).digest('hex')
  return `${clientId}-filter-${hash.slice(0, 16)}`
}

/**
 * Rejects with `HttpError` if a member reads the topic with another filter, since each counts as
 * done what it leaves out. `client` is that of a member that has joined, so of two that come at
 * once, one at least sees the other.
 */
export async function checkOtherMembers(client: KafkaClient, options: GroupOptions): Promise<void> {
  for (const pauseMs of [...PAUSES_MS, undefined]) {
    if (await client.withRetries(() => allAgree(client, options))) return
    if (pauseMs !== undefined) await pause(client.world.clock, pauseMs)
  }
  throw disagreement(options.groupId, 'filter or key')
}

export function disagreement(groupId: string, option: string): HttpError {
  return new HttpError(409, `the subscribers in the group ${groupId} have another ${option}`)
}

async function allAgree(client: KafkaClient, { groupId, topic }: GroupOptions): Promise<boolean> {
  const request = { groupIds: [groupId], includeAuthorizedOperations: false }
  const { groups } = await client.sendToCoordinator(groupId, 'ShareGroupDescribe', request)
  const markOf = (clientId: string) => MARK.exec(clientId)?.[0]
  for (const group of groups) accepted(group)
  return groups
    .flatMap(({ members }) => members)
    .filter(({ subscribedTopicNames }) => subscribedTopicNames.includes(topic))
    .every(({ clientId }) => markOf(clientId) === markOf(client.settings.clientId))
}
