import { createHash } from 'node:crypto'
import { throwIfError } from '../../../client/broker-error.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { pause } from '../../../env/pause.ts'
import { HttpError } from '../../../http/http-error.ts'
import type { GroupOptions } from './options.ts'

const MARK = /-filter-[\da-f]{16}$/
/** The pauses between repeated checks, since a member with another filter may be about to leave. */
const PAUSES_MS = [50, 150, 400]

/** Returns the client id for the share group. A hash in it tells other nodes of the filter. */
export function memberClientId(clientId: string, { selection }: GroupOptions): string {
  if (selection.hasAllRecords) return clientId
  const hash = createHash('sha256').update(selection.recordsName).digest('hex')
  return `${clientId}-filter-${hash.slice(0, 16)}`
}

/**
 * Rejects with `HttpError` if a member reads the topic with another filter, since each member
 * acknowledges the records that it filters out. `client` must have joined the group already, so
 * that of two members that join at once, at least one sees the other.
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
  for (const group of groups) throwIfError(group)
  return groups
    .flatMap(({ members }) => members)
    .filter(({ subscribedTopicNames }) => subscribedTopicNames.includes(topic))
    .every(({ clientId }) => markOf(clientId) === markOf(client.settings.clientId))
}
