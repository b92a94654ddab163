import { commitOffsets } from '../../client/committed-offsets.ts'
import { partitionKey } from '../../client/topic-partition.ts'
import { HttpError } from '../../http/http-error.ts'
import { progressOf, requireNoMembers } from './groups.ts'
import { committedRanges } from './ranges.ts'
import { scan } from './record-scan.ts'
import { type ActionRequest, authorize, forLog } from './request.ts'
import { requirePlannedTopics } from './same-topic.ts'

/**
 * Moves a stopped group past the record that the body names with `topic`, `partition` and `offset`.
 * It must be the group's next record, so a page that is out of date skips no other.
 */
export async function skipRecord(request: ActionRequest): Promise<void> {
  const { client, user, name: groupId, body, note } = request
  const [topic, partition] = [body.text('topic'), body.number('partition')]
  const offset = body.number('offset', 0, Number.MAX_SAFE_INTEGER)
  authorize(user, 'READ', 'GROUP', groupId)
  authorize(user, 'READ', 'TOPIC', topic)
  note({ topic: forLog(topic), partition, offset })
  const { group, partitions } = await progressOf(request, groupId)
  if (group.kind === 'share') {
    throw new HttpError(400, 'a share group skips a record by itself, after its last delivery')
  }
  requireNoMembers(group)
  await requirePlannedTopics(client, [[topic, body]])
  const key = partitionKey({ topic, partition })
  const from = partitions.find((each) => partitionKey(each) === key)?.committed?.offset ?? 0
  const rest = new URLSearchParams({
    partition: `${partition}`,
    from: `offset:${from}`,
    until: `${partition}:${offset + 1}`,
  })
  for await (const { records } of scan(client, topic, await committedRanges(client, topic, rest))) {
    if (records[0]?.offset === offset) {
      return commitOffsets(client, { groupId }, [{ topic, partition, offset: offset + 1 }])
    }
    if (records.length > 0) break
  }
  const reason = `offset ${offset} of ${key} is not the next record of ${groupId}`
  throw new HttpError(409, `${reason}; nothing is skipped`)
}
