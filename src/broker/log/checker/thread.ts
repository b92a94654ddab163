import { mainThread } from '../../../env/node/thread.ts'
import { HEADER_BYTES } from '../../../records/batch.ts'
import { codecWork } from '../../../records/decompress.ts'
import { type AppendRules, admit } from '../append-check.ts'
import type { FromThread, ToThread, Verdict } from './messages.ts'

// The main script of a thread that checks batches.

const main = mainThread((message) => {
  // All messages come from `check-thread.ts`.
  const { memory, sizeBytes, rules } = message as ToThread
  const before = codecWork()
  const verdict = verdictOn(Buffer.from(memory, 0, sizeBytes), rules)
  main.tell({ verdict, work: codecWork() - before } satisfies FromThread)
})

function verdictOn(batch: Buffer, rules: AppendRules): Verdict {
  const admitted = admit(batch, rules)
  if (!Buffer.isBuffer(admitted)) return { kind: 'refused', defect: admitted }
  if (admitted !== batch) return { kind: 'converted', batch: admitted }
  return { kind: 'kept', header: new Uint8Array(batch.subarray(0, HEADER_BYTES)) }
}
