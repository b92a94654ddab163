import type { GroupState } from './classic/classic-group.ts'
import type { StreamsGroupState } from './streams/streams-group.ts'

export interface GroupListing {
  readonly groupId: string
  readonly type: 'classic' | 'consumer' | 'share' | 'streams'
  readonly state: GroupState | StreamsGroupState
  /** The group's protocol type, or '' if the group has only ever committed offsets. */
  readonly protocolType: string
}
