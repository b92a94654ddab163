import type { GroupDetails, ProgressData } from '../../data.ts'
import { Confirm } from '../confirm.tsx'
import { pathOf } from '../place.ts'
import { recordPlace } from '../topic/sending.tsx'
import { count } from '../words.ts'
import { whyBusy } from './members.ts'

interface NextRecordProps {
  readonly group: GroupDetails
  readonly progress: ProgressData
}

/** The link to the first record that waits for a group in a partition, and a button to skip it. */
export function NextRecord({ group, progress }: NextRecordProps) {
  const { groupId, members, isShareGroup } = group
  const { topic, topicId, partition, committedOffset, nextOffset: offset } = progress
  if (offset === undefined) return null
  const what = `offset ${offset} of ${topic}-${partition}`
  return (
    <>
      <a href={recordPlace({ topic, partition, offset })}>Record {count(offset)}</a>{' '}
      {!isShareGroup && (
        <Confirm
          verb="Skip"
          what={what}
          request={[pathOf('groups', groupId, 'skip'), { topic, topicId, partition, offset }]}
          done={`The group ${groupId} skips ${what}.`}
          whyNot={members.length > 0 ? whyBusy(group, 'The record can be skipped') : undefined}
          isSmall
        >
          The group {groupId} will go on at offset {offset + 1}. The record stays in the topic.
          {committedOffset === undefined &&
            ' The group has no offset here, and this is the oldest record, so it will get all the others, even if it has begun at the end.'}
        </Confirm>
      )}
    </>
  )
}
