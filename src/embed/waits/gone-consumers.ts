import { NotYet } from '../../env/until.ts'
import { ignoreText } from '../consumers/consumer-text.ts'
import { isIgnored, type KnownConsumers, type KnownGroup } from '../consumers/known-consumers.ts'
import type { WaitForIdleOptions } from '../contract/contract.ts'
import { shortLine } from '../contract/failure-text.ts'
import type { ClusterView, Source } from '../view/cluster-view.ts'
import { committedOffsets, coordinatorOf, neverCommits, startOffsets } from '../view/groups.ts'
import { RecordReader } from '../view/record-reader.ts'

/**
 * Returns a line for each partition of which a group has got a record that it will not finish: its
 * members have gone, or have come back and started behind that record.
 */
export async function goneConsumers(
  view: ClusterView,
  known: KnownConsumers,
  sources: ReadonlyMap<string, Source>,
  { ignore, waitForCommits }: WaitForIdleOptions,
): Promise<string[]> {
  const found: string[] = []
  for (const group of [...known.groups.values()]) {
    const { groupId, members, startedAt } = group
    const running = [...members].filter((it) => known.mayRun(it))
    const left = [...group.delivered].flatMap(([name, got]) => {
      const source = sources.get(name)
      if (source === undefined || source.replica.topicId !== got.topicId) return []
      if (isIgnored(groupId, ignore) || isIgnored(got.clientId, ignore)) return []
      if (waitForCommits === false && got.position?.hasGotRecords === false) return []
      const isRead = running.some(({ topics }) => topics.includes(source.replica.topic))
      return isRead && (startedAt.get(name) ?? 0) <= got.firstOffset ? [] : { name, source, got }
    })
    if (left.length === 0) continue
    const subject = `group ${shortLine(groupId)}`
    const finished = await finishedOffsets(view, group)
    if (finished === undefined) found.push(`${subject} has no coordinator`)
    for (const { name, source, got } of finished ? left : []) {
      const showsEnd = got.fetchesAfterHandler && got.position?.hasGotRecords === false
      if (showsEnd && waitForCommits === undefined && finished && neverCommits(finished)) continue
      const { replica } = source
      const offset = Math.max(finished?.get(name) ?? 0, got.firstOffset, replica.log.logStartOffset)
      const endOffset = Math.min(got.endOffset, source.endOffset)
      if (!(await new RecordReader(view).hasRecordFrom({ replica, endOffset }, offset))) continue
      found.push(
        `a consumer of ${subject} has gone without finishing ${name}, at offset ${offset}. Its handler may have thrown. Only if the test means that, pass ${ignoreText(groupId)}.`,
      )
    }
  }
  return found
}

/** Resolves to the committed offsets, or to the start offsets of a share group (KIP-932). */
async function finishedOffsets(view: ClusterView, { groupId, type }: KnownGroup) {
  const coordinator = await coordinatorOf(view, groupId)
  if (coordinator instanceof NotYet) return undefined
  return (type === 'share' ? startOffsets : committedOffsets)(coordinator, groupId)
}
