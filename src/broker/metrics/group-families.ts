import { errorName, KafkaError } from '#protocol'
import { TimeBudget } from '../../env/time-budget.ts'
import type { BrokerContext } from '../api/request-context.ts'
import type { GroupListing } from '../group/group-listing.ts'
import { UNCOMMITTED } from '../replica/backlog/backlogs.ts'
import { counter, type Family, gauge, type Sample } from './exposition.ts'
import { membersOf, readersOf } from './group-members.ts'
import { OffsetTable } from './offset-table.ts'

/**
 * Metrics of the groups that this broker coordinates; none while a coordinator is loading, as in
 * ListGroups. Unlike a request, a scrape does not wait until the coordinator's last writes are
 * committed, since that takes as long as the slowest follower.
 */
export async function groupFamilies(broker: BrokerContext): Promise<readonly Family[]> {
  const table = new OffsetTable()
  const members: Sample[] = []
  const listed = unlessMoved(() => broker.groups.peekList())
  if (listed === undefined) return []
  const budget = new TimeBudget(broker.clock)
  for (const group of listed) {
    if (budget.isOver()) await budget.pause()
    const { groupId } = group
    const labels = { consumergroup: groupId }
    const state = unlessMoved(() => stateOf(broker, group))
    if (state === undefined) continue
    if (state.members !== undefined) members.push({ value: state.members.length, labels })
    await addPositions(broker, groupId, state, table, budget)
  }
  const backlog = await broker.backlogs.of(table.positions)
  const { offset, lag, records, seconds } = table.columns(backlog, broker.clock.now())
  const isPerPartition = broker.config.get('ottla.metrics.per.partition.enable')
  const perPartition = (column: typeof lag) => (isPerPartition ? table.perPartition(column) : [])
  return [
    gauge(
      'kafka_coordinator_group_groupmetadatamanager_numgroups',
      'Groups that this broker coordinates.',
      [{ value: listed.length }],
    ),
    gauge('kafka_consumergroup_members', 'Members of the group.', members),
    gauge('kafka_consumergroup_current_offset', 'Committed offset.', perPartition(offset)),
    gauge('kafka_consumergroup_lag', 'Records behind the committed offset.', perPartition(lag)),
    gauge('kafka_consumergroup_current_offset_sum', 'The same per topic.', table.sums(offset)),
    gauge('kafka_consumergroup_lag_sum', 'The same per topic.', table.sums(lag)),
    gauge(
      'ottla_consumergroup_lag_records',
      'Unread records, also in partitions without a committed offset.',
      table.sums(records, backlog.areExact),
    ),
    gauge(
      'ottla_consumergroup_lag_seconds',
      'Age of the oldest unread record.',
      table.maxima(seconds, backlog.areExact),
    ),
  ]
}

/** Returns undefined if the coordinator is loading, or has moved to another broker. */
function unlessMoved<Value>(read: () => Value): Value | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof KafkaError) return undefined
    throw error
  }
}

function stateOf({ groups, metadata }: BrokerContext, group: GroupListing) {
  const idOf = (name: string) => metadata.current.topicsByName.get(name)?.topicId
  return groups.peek(group.groupId, (shard) => ({
    members: membersOf(shard, metadata, group),
    since: shard.subscriptionTimes.of(group.groupId),
    all: shard.offsets.allCommitted(group.groupId, false, idOf),
  }))
}

/** Adds the committed offsets of a group, and the other partitions of the topics that it reads. */
async function addPositions(
  { metadata }: BrokerContext,
  groupId: string,
  { members = [], since, all }: ReturnType<typeof stateOf>,
  table: OffsetTable,
  budget: TimeBudget,
): Promise<void> {
  const byTopic = new Map(all.map(({ topic, partitions }) => [topic, partitions]))
  for (const topic of new Set([...byTopic.keys(), ...since.keys()])) {
    const sinceMs = since.get(topic)
    const image = sinceMs === undefined ? undefined : metadata.current.topicsByName.get(topic)
    const uncommitted = new Set(image?.partitions.keys())
    for (const { partition, committed } of byTopic.get(topic) ?? []) {
      if (budget.isOver()) await budget.pause()
      // A negative offset stands for none.
      if (committed.offset < 0) continue
      table.add(topic, partition, committed.offset)
      uncommitted.delete(partition)
    }
    const readers = readersOf(uncommitted.size > 0 ? members : [], topic)
    for (const partition of uncommitted) {
      table.add(topic, partition, UNCOMMITTED, sinceMs, readers.get(partition))
    }
    table.endTopic(groupId, topic)
  }
}

export function shareFamilies({ sharePartitionManager }: BrokerContext): Family[] {
  const { lostCount, waitingDeadLetters } = sharePartitionManager.figures
  return [
    counter(
      'ottla_share_records_lost_total',
      'Records that were removed before a webhook, a subscription or a share group was done with them.',
      [{ value: lostCount }],
    ),
    gauge(
      'ottla_share_dead_letters_waiting',
      'Records that a share group has given up, and whose dead letters cannot be written.',
      waitingDeadLetters.map(({ groupId, topic, partition, count, failure }) => ({
        value: count,
        labels: {
          consumergroup: groupId,
          topic,
          partition,
          dead_letter_topic: failure.topic,
          error: errorName(failure.code),
        },
      })),
    ),
  ]
}
