import type { GroupDetails } from '../../data.ts'
import { formatCount } from '../words.ts'

/** Says what must stop before a change to a group with members. `change` begins a sentence. */
export function whyBusy({ connector, members }: GroupDetails, change: string): string {
  return connector === undefined
    ? `The group has ${formatCount(members.length, 'member')}. ${change} once all have stopped.`
    : `The connector ${connector} runs in this group. ${change} once it is paused.`
}
