import { unlessRefused } from '../../broker/group/unless-refused.ts'
import { ignoreText, SHOWN_LINES } from '../consumers/consumer-text.ts'
import {
  isIgnored,
  isIgnoredMember,
  type KnownConsumers,
  type KnownMember,
} from '../consumers/known-consumers.ts'
import type { WaitForIdleOptions } from '../contract/contract.ts'
import type { ClusterView, Source } from '../view/cluster-view.ts'
import { startOffsets } from '../view/groups.ts'
import { RecordReader } from '../view/record-reader.ts'

/**
 * Returns a line for each topic whose latest records from the test nobody has got. An application
 * that starts too late, or reads another topic, would otherwise look idle.
 */
export async function unreadTopics(
  view: ClusterView,
  known: KnownConsumers,
  sources: ReadonlyMap<string, Source>,
  { ignore }: WaitForIdleOptions,
  watched: string | undefined,
): Promise<string[]> {
  const unread = Map.groupBy(
    [...sources].filter(([, { replica }]) => known.unread.has(replica.topic)),
    ([, { replica }]) => replica.topic,
  )
  const lines: string[] = []
  for (const [topic, partitions] of unread) {
    if (topic === watched || isIgnored(topic, ignore) || lines.length >= SHOWN_LINES) continue
    const isExcused = (it: KnownMember) => it.topics.includes(topic) && isIgnoredMember(it, ignore)
    if (known.members.some(isExcused) || (await isAcknowledged(view, known, partitions))) continue
    lines.push(
      `no consumer has got the records that the test has written to ${topic}. If your application should, await waitForConsumer(${JSON.stringify(topic)}) before you write. If nobody should read them, pass ${ignoreText(topic)}.`,
    )
  }
  return lines
}

/** Webhooks and the gateways read through share groups without members, which no request shows. */
async function isAcknowledged(
  view: ClusterView,
  known: KnownConsumers,
  partitions: readonly (readonly [name: string, source: Source])[],
): Promise<boolean> {
  const reader = new RecordReader(view)
  for (const { groups } of view.running) {
    for (const { groupId, type } of (await unlessRefused(groups.list())) ?? []) {
      if (type !== 'share' || known.groups.has(groupId)) continue
      const offsets = await startOffsets(groups, groupId)
      const areLeft = partitions.map(([name, it]) =>
        reader.hasRecordFrom(it, offsets?.get(name) ?? 0),
      )
      if (!(await Promise.all(areLeft)).includes(true)) return true
    }
  }
  return false
}
