// Notes where members start, and what they commit. A member asks for its committed offset with
// OffsetFetch, and without one for an end of the partition with ListOffsets.
import { ErrorCode } from '#protocol'
import { escapeControls } from '../../base/escape-controls.ts'
import { partitionName } from '../../base/partition-key.ts'
import type { RequestContext } from '../../broker/api/request-context.ts'
import { LATEST } from '../../broker/replica/fetch/offset-lookup.ts'
import { warn } from '../../env/node/terminal/warning.ts'
import { topicOf, type Watch, type Watches } from '../check/rule.ts'
import { startText } from './consumer-text.ts'
import type { KnownConsumers } from './known-consumers.ts'

/** A partition in a request or response about offsets, with the fields that any of them has. */
type Offset = {
  readonly [Field in 'partitionIndex' | 'errorCode' | 'committedOffset' | 'offset' | 'timestamp']?:
    | number
    | undefined
}

type Offsets = readonly {
  readonly name?: string | undefined
  readonly topicId?: string | undefined
  readonly partitions?: readonly Offset[] | undefined
}[]

export function positionWatches(known: KnownConsumers): Watches {
  const commit: Watch<'OffsetCommit' | 'TxnOffsetCommit'> = (context, request, onResponse) =>
    onResponse((response) => {
      known.expected.delete(`group ${request.groupId}`)
      const { committed } = known.groups.get(request.groupId) ?? {}
      const accepted = served(context, response?.topics)
      for (const [name, { committedOffset = -1, topic }] of served(context, request.topics)) {
        if (!committed || !accepted.has(name) || committed.get(name) === committedOffset) continue
        known.workedAtMs.set(topic, known.nowMs)
        committed.set(name, committedOffset)
      }
    })
  return {
    OffsetFetch: (context, request, onResponse) =>
      onResponse((response) => {
        const groups = response?.groups ?? [{ ...response, groupId: request.groupId }]
        for (const { groupId = '', topics } of groups) noteTold(known, context, groupId, topics)
      }),
    ListOffsets: (context, { topics }, onResponse) =>
      onResponse((response) => noteLookUp(known, context, topics, response?.topics)),
    OffsetCommit: commit,
    TxnOffsetCommit: commit,
  }
}

function noteTold(known: KnownConsumers, context: RequestContext, groupId: string, told?: Offsets) {
  known.expected.delete(`group ${groupId}`)
  const group = known.groups.get(groupId)
  const members = assignedMembers(known, context).filter((it) => it.group === group)
  for (const [name, { committedOffset = -1, logStartOffset }] of served(context, told)) {
    group?.committed.set(name, committedOffset)
    const member = members.findLast(({ assigned }) => assigned.has(name))
    const assigned = member?.assigned.get(name)
    if (member === undefined || assigned === undefined || assigned.lookUps === 0) continue
    assigned.lookUps = committedOffset < logStartOffset ? (assigned.lookUps ?? 0) + 1 : 0
    member.steppedAtMs = known.nowMs
  }
}

function noteLookUp(known: KnownConsumers, context: RequestContext, sent: Offsets, told?: Offsets) {
  const asked = served(context, sent)
  const members = assignedMembers(known, context)
  for (const [name, { offset = 0, topic, logStartOffset }] of served(context, told)) {
    const isEnd = asked.get(name)?.timestamp === LATEST
    if (isEnd && members.length === 0) {
      const { ends } = known.fetcherOf(context)
      ends.set(name, { firstEnd: offset, ...ends.get(name), isRepeated: ends.has(name) })
    }
    const starting = members.filter((member) => !known.hasFetched(member, name))
    for (const member of starting) member.steppedAtMs = known.nowMs
    const { group, assigned } = starting.findLast((it) => it.assigned.get(name)?.lookUps) ?? {}
    const partition = assigned?.get(name)
    if (group === undefined || !partition?.lookUps) continue
    partition.lookUps--
    if (!isEnd || offset <= logStartOffset) continue
    group.startedAt.set(name, offset)
    if (known.writes.has(topic)) group.skipsWrites.set(name, offset)
    if (!group.unreadyTopics.delete(topic)) continue
    const start = startText(group, name, offset)
    warn(escapeControls(`the test has stopped waiting for a slow consumer: ${start}`))
  }
}

function assignedMembers(known: KnownConsumers, { clientId }: RequestContext) {
  return known.membersWith(clientId ?? '').filter(({ state }) => state === 'assigned')
}

/** Returns each partition of an existing topic that has no error, by its name. */
function served({ broker }: RequestContext, topics: Offsets = []) {
  const found = new Map<string, Offset & { topic: string; logStartOffset: number }>()
  for (const { name, topicId, partitions = [] } of topics) {
    const topic = topicOf(broker, name, topicId)?.name
    for (const partition of partitions) {
      const { partitionIndex = 0, errorCode = ErrorCode.NONE } = partition
      if (topic === undefined || errorCode !== ErrorCode.NONE) continue
      const { logStartOffset = 0 } = broker.replicas.find(topic, false, partitionIndex)?.log ?? {}
      found.set(partitionName(topic, partitionIndex), { topic, logStartOffset, ...partition })
    }
  }
  return found
}
