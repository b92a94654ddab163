import type { GroupDetails } from '../../data.ts'
import { Confirm } from '../confirm.tsx'
import { pathOf, placeOf } from '../place.ts'
import { whyBusy } from './members.ts'

export function DeleteGroup({ group }: { readonly group: GroupDetails }) {
  const { groupId, members } = group
  return (
    <Confirm
      verb="Delete"
      what={`the group ${groupId}`}
      request={[pathOf('groups', groupId), {}, 'DELETE']}
      done={`The group ${groupId} is deleted.`}
      next={placeOf('groups')}
    >
      Its offsets are deleted for good. A consumer or subscription that uses the group again starts
      anew, so it may skip records or get them twice. A sink connector goes on after what its target
      has; to repeat its records, reset the offsets instead.
      {members.length > 0 && ` ${whyBusy(group, 'It can be deleted')}`}
    </Confirm>
  )
}
