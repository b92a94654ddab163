import type { ObjectStore } from '../../env/object-store.ts'
import { lastOffsetOf, sizeOf } from '../../records/batch.ts'
import type { RemoteSegment } from './manifest.ts'
import { objectKey, type PartitionPlace } from './object-keys.ts'
import { UnreadableObject } from './owner.ts'
import { defectOf } from './reading/blocks.ts'
import { type Block, readSegmentIndex } from './segment-index.ts'
import type { SegmentContent } from './segment-upload.ts'

type Prefix = Pick<SegmentContent, 'sizeBytes' | 'aborted' | 'batches'>

/** Reads the batches below `offset` of a segment in the bucket; none without a segment. */
export async function prefixOf(
  store: ObjectStore,
  place: PartitionPlace,
  segment: RemoteSegment | undefined,
  offset: number,
): Promise<Prefix> {
  const index = segment && (await readSegmentIndex(store, place, segment))
  const { blocks = [], aborted = [] } = index ?? {}
  const key = segment === undefined ? '' : objectKey(place, segment, '.log')
  const read = async (block: Block) => {
    const bytes = await store.readRange(key, block.position, block.sizeBytes)
    if (bytes === undefined) throw new UnreadableObject(key, 'it is missing')
    const defect = defectOf(block, bytes, 0)
    if (defect === undefined) return bytes
    throw new UnreadableObject(key, defect)
  }
  const whole = blocks.filter(({ endOffset }) => endOffset <= offset)
  const cut = blocks[whole.length]
  const last = cut === undefined ? Buffer.alloc(0) : await read(cut)
  let end = 0
  while (end < last.length && lastOffsetOf(last, end) < offset) end += sizeOf(last, end)
  async function* batches() {
    for (const block of whole) yield await read(block)
    if (end > 0) yield last.subarray(0, end)
  }
  return {
    sizeBytes: whole.reduce((sum, { sizeBytes }) => sum + sizeBytes, end),
    aborted: aborted.filter(({ firstOffset }) => firstOffset < offset),
    batches: batches(),
  }
}
