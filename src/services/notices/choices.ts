// The choices that several notices offer. Each can lose data, so it is given in words.
import { ottla } from './notice.ts'

export const SNAPSHOT =
  'A snapshot of the table at its source sends each row again. Copies that only append get it twice.'
export const ALL_TABLES_AGAIN =
  'A snapshot of all tables sends each row again, and copies that only append get it twice. It brings back no lost change, such as an event of an outbox.'
export const REFILL =
  'Emptying the copy and filling it again loses the rows that only the copy has, such as those of other sources.'
export const RESET_OFFSETS =
  'A reset of the offsets repeats all that the input still has. Copies that only append get it twice, and others go back to old values for a time.'
export const SET_OFFSETS = 'Setting the offset of a partition loses the unread records before it.'
export const NEW_FOLDER =
  'Another topics.dir keeps the old files. Deleting them loses what the topic no longer has.'
export const NEW_TOPICS =
  'A second source with its own topic.prefix and slot.name can fill new topics and copies. They lack the history and the deleted rows.'
export const RESET_QUERY =
  'A reset forgets all totals, and counts only the records that the topics still have.'
export const KEEP_LONGER = 'Nothing brings these records back. A longer retention keeps later ones.'

export const RESTART =
  'A restart leaves the data as it is, and accepts all notices about past records.'

export function accepting(noun: 'connector' | 'query' | 'mirror', ...names: string[]): string {
  return `To accept all past harm there, and change no data: ${ottla(`${noun} accept`, ...names)}`
}
