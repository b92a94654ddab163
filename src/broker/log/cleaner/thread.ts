import { DiskError } from '../../../env/env.ts'
import { NodeClock } from '../../../env/node/clock.ts'
import { NodeDisk } from '../../../env/node/disk/disk.ts'
import { mainThread } from '../../../env/node/process/thread.ts'
import { NodeRandom } from '../../../env/node/random.ts'
import { Throttler } from '../throttler.ts'
import { DamagedBatch } from './batch-windows.ts'
import { CleaningEnded, type CleaningJob, JobRun } from './cleaning-job.ts'
import type { FromThread, ToThread } from './messages.ts'

// The main script of the compaction thread.

let onReply: (isTaken: boolean) => void = () => undefined
let onTurn: (deviceBytes: number) => void = () => undefined

const main = mainThread((message) => {
  // The cast is safe, since all messages come from `run-job.ts`.
  const heard = message as ToThread
  if (heard.kind === 'reply') onReply(heard.isTaken)
  else if (heard.kind === 'turn') onTurn(heard.deviceBytes)
  else void clean(heard.job)
})

function tell(message: FromThread): void {
  main.tell(message)
}

async function clean(job: CleaningJob): Promise<void> {
  const throttler = new Throttler(new NodeClock(), () => job.bytesPerSecond)
  try {
    const run = new JobRun(job, {
      disk: new NodeDisk(),
      random: new NodeRandom(),
      pause: async (sizeBytes) => {
        await throttler.pause(sizeBytes)
        // Only the main thread's scheduler knows of live traffic.
        return new Promise((resolve) => {
          onTurn = resolve
          tell({ kind: 'step', sizeBytes })
        })
      },
      putInPlace: (file) =>
        new Promise((resolve) => {
          onReply = resolve
          tell({ kind: 'file', file })
        }),
    })
    tell({ kind: 'done', cleaned: await run.run() })
  } catch (error) {
    tell(failureOf(error))
  }
}

function failureOf(error: unknown): FromThread {
  const isExpected = error instanceof CleaningEnded || error instanceof DamagedBatch
  if (error instanceof DiskError) {
    const { name, message, code, path } = error
    return { kind: 'failed', name, message, code, path }
  }
  const message = error instanceof Error ? (error.stack ?? error.message) : String(error)
  return isExpected
    ? { kind: 'failed', name: error.name, message: error.message, code: '', path: '' }
    : { kind: 'failed', name: 'Error', message, code: '', path: '' }
}
