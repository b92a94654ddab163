import { bigBuffers } from '../../../base/big-buffers.ts'
import { mainThread } from '../../../env/node/process/thread.ts'
import { HEADER_BYTES } from '../../../records/batch.ts'
import { codecWork } from '../../../records/decompress.ts'
import { type Admission, admit } from '../writing/append-check.ts'
import { dropFindings, findingsOf } from '../writing/plain-records.ts'
import { copyShared, type FromThread, type ToThread, type Verdict } from './messages.ts'

// The main script of a thread that checks batches.

let shared: Buffer = Buffer.alloc(0)

const main = mainThread((message) => {
  // The cast is safe, since all messages come from `check-thread.ts`.
  const { memory, sizeBytes, rules } = message as ToThread
  if (memory !== undefined) shared = Buffer.from(memory)
  const before = codecWork()
  // The batch is copied out first, since the codecs would read shared memory the slow way.
  const batch = bigBuffers.take(sizeBytes)
  copyShared(shared.subarray(0, sizeBytes), batch)
  const admitted = admit(batch, rules)
  const verdict = verdictOn(batch, admitted)
  bigBuffers.release(batch)
  main.tell({ verdict, work: codecWork() - before } satisfies FromThread)
  if (Buffer.isBuffer(admitted)) dropFindings(admitted)
})

function verdictOn(batch: Buffer, admitted: Admission): Verdict {
  if (!Buffer.isBuffer(admitted)) return { kind: 'refused', defect: admitted }
  const findings = findingsOf(admitted)
  if (admitted !== batch) return { kind: 'converted', batch: admitted, findings }
  return { kind: 'kept', header: new Uint8Array(batch.subarray(0, HEADER_BYTES)), findings }
}
