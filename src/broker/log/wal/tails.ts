import { KafkaError } from '#protocol'
import { bigBuffers } from '../../../base/big-buffers.ts'
import { allDone } from '../all-done.ts'
import type { Log } from '../log.ts'
import { MAX_ENTRY_BYTES, type WriteAheadLog } from './write-ahead-log.ts'

/**
 * Makes all that the logs have written durable, at a start or a stop. Short unsynced ends, as flush
 * policy `os` and a killed process leave them, are copied to the write-ahead log and share its syncs.
 */
export async function storeTails(wal: WriteAheadLog, logs: readonly Log[]): Promise<void> {
  for (const log of logs) await log.written()
  await wal.framesDone()
  const unsynced = logs.filter((log) => log.isOpen && log.durableOffset < log.writtenOffset)
  const arePrepared = await Promise.all(
    unsynced.map((log) => log.checkpoints.deferred.prepareFolder()),
  )
  for (const [index, log] of unsynced.entries()) if (arePrepared[index]) await copyTail(wal, log)
  await wal.framesDone()
  await allDone(logs.map((log) => log.checkpoints.deferred.syncRest()))
}

async function copyTail(wal: WriteAheadLog, log: Log): Promise<void> {
  const { durableOffset: from, writtenOffset: end, cutCount } = log
  try {
    const slice = await log.read(from, MAX_ENTRY_BYTES, end, false)
    const { chunks, sizeBytes, nextOffset } = slice
    const add = () =>
      log.isOpen && log.cutCount === cutCount && log.checkpoints.deferred.copyToWal(from, slice)
    // If the frame is full, the next one has room.
    if (sizeBytes > 0 && nextOffset === end && !add()) await wal.framesDone().then(add)
    bigBuffers.releaseAll(chunks)
  } catch (error) {
    // Batches that cannot be read are synced in their segment.
    if (!(error instanceof KafkaError)) throw error
  }
}
