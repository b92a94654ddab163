import type { Entries } from './entries.ts'
import type { Memtable } from './memtable.ts'
import type { RunScanner } from './run-scanner.ts'
import type { RunWriter } from './run-writer.ts'

/** The writer of a new run, and the filter for its entries. */
export interface Output {
  readonly writer: RunWriter
  /** Reports whether an entry is written. If it is undefined, all are. */
  readonly keeps: ((entries: Entries, index: number) => boolean) | undefined
  /** Throws if the work is no longer wanted. */
  readonly throwIfStopped: () => void
}

export async function writeMemtable(table: Memtable, output: Output): Promise<void> {
  const { writer, keeps, throwIfStopped } = output
  const { entries } = table
  const all = table.sortedOrder()
  const order = keeps === undefined ? all : all.filter((index) => keeps(entries, index))
  for (let at = 0; at < order.length; throwIfStopped()) {
    at = writer.addInOrder(entries, order, at)
    if (writer.isFull) await writer.write()
  }
}

/** Merges neighbouring runs, given oldest first. */
export async function writeMerged(runs: readonly RunScanner[], output: Output): Promise<void> {
  for (let inputs = runs; inputs.length > 0;) {
    const left: RunScanner[] = []
    for (const input of inputs) if (input.at < input.end || (await input.next())) left.push(input)
    inputs = left
    output.throwIfStopped()
    if (inputs.length > 0) fillMerged(inputs, output)
    if (output.writer.isFull) await output.writer.write()
  }
}

/** Merges entries until the writer is full or the chunk of one input is used up. */
function fillMerged(inputs: readonly RunScanner[], { writer, keeps }: Output): void {
  const leads = Int32Array.from(inputs, ({ chunk, at }) => chunk.leadAt(at))
  while (!writer.isFull) {
    let first = 0
    let lowest = leads[0]!
    for (let next = 1; next < leads.length; next++) {
      const lead = leads[next]!
      // Among equal hashes the older run comes first, and with it the lower offsets.
      if (lead > lowest || (lead === lowest && !precedes(inputs[next]!, inputs[first]!))) continue
      first = next
      lowest = lead
    }
    const input = inputs[first]!
    const { chunk } = input
    if (keeps === undefined || keeps(chunk, input.at)) writer.add(chunk, input.at)
    if (++input.at === input.end) return
    leads[first] = chunk.leadAt(input.at)
  }
}

function precedes(one: RunScanner, other: RunScanner): boolean {
  return one.chunk.compareHashes(one.at, other.chunk, other.at) < 0
}
