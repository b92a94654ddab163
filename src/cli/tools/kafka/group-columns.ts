import type { GroupDescription, MemberDescription } from '../../../client/group-descriptions.ts'
import type { TopicPartition } from '../../../client/topic-partition.ts'
import { type Column, grid } from './columns.ts'

export const MISSING = '-'

export function groupColumn(groupId: string): Column<unknown> {
  return { title: 'GROUP', width: Math.max(15, groupId.length), cell: () => groupId }
}

export const PARTITION_COLUMNS: readonly Column<TopicPartition>[] = [
  { title: 'TOPIC', fits: 15, cell: ({ topic }) => topic },
  { title: 'PARTITION', width: 10, cell: ({ partition }) => partition },
]

export const CLIENT_COLUMNS: readonly Column<MemberDescription>[] = [
  { title: 'HOST', fits: 15, cell: ({ host }) => host },
  { title: 'CLIENT-ID', fits: 15, cell: ({ clientId }) => clientId },
]

/** Formats the table of --describe --state, which differs a little in each of Kafka's tools. */
export function stateTable(group: GroupDescription, isVerbose: boolean): string[] {
  const { groupId, kind, coordinator, assignor, state, epochs, members } = group
  const address = `${coordinator.host}:${coordinator.port}${kind === 'streams' ? ' ' : '  '}`
  const [ofGroup, ofAssignment] = [epochs?.group ?? MISSING, epochs?.assignment ?? MISSING]
  const isShare = kind === 'share'
  const columns: Column<unknown>[] = [
    groupColumn(groupId),
    { title: 'COORDINATOR (ID)', fits: 25, cell: () => `${address}(${coordinator.id})` },
    {
      title: 'ASSIGNMENT-STRATEGY',
      width: 20,
      isShown: kind === 'consumer',
      cell: () => assignor || MISSING,
    },
    { title: 'ASSIGNOR', fits: 15, isShown: kind === 'streams', cell: () => assignor },
    { title: 'STATE', width: { consumer: 20, share: 15, streams: 25 }[kind], cell: () => state },
    { title: 'GROUP-EPOCH', width: isShare ? 12 : 15, isShown: isVerbose, cell: () => ofGroup },
    {
      title: isShare ? 'ASSIGNMENT-EPOCH' : 'TARGET-ASSIGNMENT-EPOCH',
      width: isShare ? 17 : 25,
      isShown: isVerbose,
      cell: () => ofAssignment,
    },
    { title: '#MEMBERS', cell: () => members.length },
  ]
  return [...(kind === 'streams' ? [] : ['']), ...grid(columns, [group])]
}
