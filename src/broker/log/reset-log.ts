import type { LogEnv } from './log-context.ts'
import { formatOwnCheckpoint, OWN_CHECKPOINT } from './own-checkpoints.ts'

/**
 * Replaces a standalone log that is not open with an empty one that starts at `offset`. After a
 * crash in between, the remaining old segments are below the new start, or have leader epochs that
 * show that they are old.
 */
export async function resetLog(
  { disk }: Pick<LogEnv, 'disk'>,
  directory: string,
  offset: number,
): Promise<void> {
  const checkpoint = formatOwnCheckpoint({ logStartOffset: offset, recoveryPoint: offset })
  await disk.replaceWhole(`${directory}/${OWN_CHECKPOINT}`, checkpoint)
  const ofLog =
    /^\d{20}\.(log|index|timeindex|txnindex|snapshot|start)|^leader-epoch-checkpoint$|damaged/
  for (const { name } of disk.list(directory)) {
    if (ofLog.test(name) && !name.endsWith('.checkpoint')) await disk.remove(`${directory}/${name}`)
  }
  await disk.syncDirectory(directory)
}
