import { formatOwnCheckpoint, OWN_CHECKPOINT } from '../checkpoints/own-checkpoints.ts'
import { isLogFile } from '../directories/own-files.ts'
import type { LogEnv } from '../log-context.ts'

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
  const ofRecords = /^(\d{20}\.|(leader-epoch|damaged-offsets)-checkpoint)/
  for (const { name } of disk.list(directory).filter(isLogFile)) {
    if (ofRecords.test(name)) await disk.remove(`${directory}/${name}`)
  }
  await disk.syncDirectory(directory)
}
