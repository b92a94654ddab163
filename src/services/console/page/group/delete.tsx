import type { GroupDetails } from '../../data.ts'
import { Confirm } from '../confirm.tsx'
import { pathOf, placeOf } from '../place.ts'
import { formatCount } from '../words.ts'

export function DeleteGroup({ group: { groupId, members } }: { readonly group: GroupDetails }) {
  return (
    <Confirm
      verb="Delete"
      what={`the group ${groupId}`}
      request={[pathOf('groups', groupId), {}, 'DELETE']}
      done={`The group ${groupId} is deleted.`}
      next={placeOf('groups')}
    >
      Its offsets are deleted for good. A consumer, connector or subscription that uses the group
      again starts anew, so it may skip records or get them twice.
      {members.length > 0 &&
        ` The group has ${formatCount(members.length, 'member')}, which you must stop first.`}
    </Confirm>
  )
}
