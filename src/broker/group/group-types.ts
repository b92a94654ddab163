import type { ClassicGroup } from './classic/classic-group.ts'
import type { ConsumerGroup } from './consumer/consumer-group.ts'
import type { ShareGroup } from './share/share-group.ts'
import type { StreamsGroup } from './streams/streams-group.ts'

export type EpochGroups = ConsumerGroup | ShareGroup | StreamsGroup
export type Group = ClassicGroup | EpochGroups
type GroupOf<Type extends Group['type']> = Extract<Group, { readonly type: Type }>

/** Returns the group with this id, or undefined if it does not exist or has another type. */
export function groupOf<Type extends Group['type']>(
  groups: ReadonlyMap<string, Group>,
  type: Type,
  groupId: string,
): GroupOf<Type> | undefined {
  const group = groups.get(groupId)
  // TypeScript does not narrow a union by a type parameter.
  return group?.type === type ? (group as GroupOf<Type>) : undefined
}

/** Reports whether a group of another type may take this id: it is free, or empty and classic. */
export function isVacant(group: Group | undefined): group is ClassicGroup | undefined {
  return group === undefined || (group.type === 'classic' && group.state === 'Empty')
}
