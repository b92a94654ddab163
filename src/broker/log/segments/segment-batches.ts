import { lastOffsetOf } from '../../../records/batch.ts'
import type { LogContext } from '../log-context.ts'
import { scanBatches } from '../reading/batch-scan.ts'
import type { Segment } from './segment.ts'

/**
 * Visits batch headers from `offset` on. After a damaged batch, continues at the next index entry.
 */
export async function forEachBatchOf(
  segment: Segment,
  context: LogContext,
  offset: number,
  visit: (bytes: Buffer, at: number) => void,
): Promise<void> {
  const file = context.openFiles.use(segment)
  const index = segment.loadIndexes(context.env.disk) ? segment.offsetIndex : undefined
  const candidates = index?.positions() ?? []
  const visitWanted = (bytes: Buffer, at: number) => {
    if (lastOffsetOf(bytes, at) >= offset) visit(bytes, at)
    return true
  }
  let position: number | undefined = index === undefined ? 0 : segment.floorPosition(offset)
  await segment.hold(async () => {
    while (position !== undefined && position < segment.writtenBytes) {
      const reached = await scanBatches(file, position, segment.writtenBytes, false, visitWanted)
      position = candidates.find((candidate) => candidate > reached)
    }
  })
}
