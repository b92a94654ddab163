import type { Checkpoints } from '../checkpoints/checkpoints.ts'
import { shortenFolderName } from '../segments/file-names.ts'

/**
 * Returns the folders that the checkpoints list with offsets, and that are neither among `names`
 * nor were renamed to be deleted or set aside.
 */
export function lostFolders(checkpoints: Checkpoints, names: readonly string[]): string[] {
  const found = new Set(names.map((name) => name.replace(/\.[0-9a-f]{32}-(delete|stray)$/, '')))
  return [...checkpoints.summaries.keys()].filter(
    (folder) =>
      !found.has(folder) &&
      !found.has(shortenFolderName(folder)) &&
      checkpoints.knownEndOf(folder) > 0,
  )
}

/**
 * Returns the topic id of a folder whose `partition.metadata` has `stored`. Ids are random, so one
 * that differs from the checkpointed id in a single place is damaged. `isReplaced` is true if the
 * folder is that of another topic than the one whose records were checkpointed.
 */
export function topicIdOf(checkpoints: Checkpoints, folder: string, stored: string | undefined) {
  const known = checkpoints.summaries.get(folder)?.topicId
  if (known === undefined || known === stored || checkpoints.knownEndOf(folder) === 0) {
    return { topicId: stored, isReplaced: false }
  }
  const differences = [...(stored ?? known)].filter((letter, at) => letter !== known[at])
  return { topicId: known, isReplaced: differences.length > 1 }
}
