import { commitOffsets } from '../../client/committed-offsets.ts'
import { type Destination, movesTo, plannedOffsets } from '../../client/group-offsets.ts'
import { moveShareGroup } from '../../client/share-offsets.ts'
import { partitionKey } from '../../client/topic-partition.ts'
import { HttpError } from '../../http/http-error.ts'
import type { ResetData } from './data.ts'
import { progressOf, requireNoMembers } from './groups.ts'
import { type ActionRequest, authorize, type ConsoleRequest, numberIn } from './request.ts'
import { requirePlannedTopics, topicIds } from './same-topic.ts'
import { allChosen } from './topics.ts'

/** Parses `to`: `earliest`, `latest`, `offset:N`, `time:MS`, or `by:N` with any sign. */
export function destinationIn(query: URLSearchParams): Destination {
  const to = query.get('to') ?? ''
  if (to === 'earliest' || to === 'latest') return to
  const [, kind, amount = ''] = /^(offset|time|by):(.*)$/.exec(to) ?? []
  if (kind === 'offset') return { offset: numberIn(amount) }
  if (kind === 'time') return { timeMs: numberIn(amount) }
  if (kind === undefined) throw new HttpError(400, `cannot move to "${to}"`)
  return { shiftBy: amount.startsWith('-') ? -numberIn(amount.slice(1)) : numberIn(amount) }
}

/**
 * Previews a reset to the place that the query's `to` names. It covers all topics that the group
 * has read, unless the query names a `topic`, and perhaps a `partition` of it.
 */
export async function planReset(request: ConsoleRequest): Promise<ResetData[]> {
  const { client, user, name, query } = request
  authorize(user, 'DESCRIBE', 'GROUP', name)
  const destination = destinationIn(query)
  const only = query.get('topic')
  if (only !== null) authorize(user, 'DESCRIBE', 'TOPIC', only)
  const { partitions: read } = await progressOf(request, name)
  const current = new Map(read.map((each) => [partitionKey(each), each.committed?.offset]))
  const ids = await topicIds(client, only === null ? read.map(({ topic }) => topic) : [only])
  // The committed offsets of topics that no longer exist are left out.
  const topics = only === null ? [...ids.keys()].flatMap((topic) => topic ?? []).sort() : [only]
  const chosen = topics.map((topic) => allChosen(client, topic, only && query.get('partition')))
  const isShift = typeof destination === 'object' && 'shiftBy' in destination
  const partitions = (await Promise.all(chosen))
    .flat()
    .filter((each) => !isShift || current.get(partitionKey(each)) !== undefined)
  const before = partitions.map((each) => ({ offset: current.get(partitionKey(each)), ...each }))
  const planned = await plannedOffsets(client, partitions, destination, async () => before)
  const moves = await movesTo(client, planned, before)
  return moves.map((each) => ({ topicId: ids.get(each.topic), ...each }))
}

/** Commits the `offsets` in the body, which `planReset` has previewed. */
export async function resetOffsets(request: ActionRequest): Promise<void> {
  const { client, user, name, body, note } = request
  const planned = body.offsets('offsets')
  const offsets = planned.map(([place, each]) => ({ topic: each.text('topic'), ...place }))
  authorize(user, 'READ', 'GROUP', name)
  for (const { topic } of offsets) authorize(user, 'READ', 'TOPIC', topic)
  note({ offsets })
  const { group } = await progressOf(request, name)
  requireNoMembers(group)
  await requirePlannedTopics(
    client,
    planned.map(([, each]) => [each.text('topic'), each]),
  )
  if (group.kind === 'share') await moveShareGroup(client, name, offsets)
  else await commitOffsets(client, { groupId: name }, offsets)
}
