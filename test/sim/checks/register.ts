import type { Outcome } from '../history.ts'

export interface RegisterWrite {
  readonly value: string
  readonly outcome: Outcome
  readonly invokedAtMs: number
  readonly endedAtMs: number
  readonly index: number
}

export interface RegisterRead {
  readonly value: string
  readonly invokedAtMs: number
  readonly endedAtMs: number
  readonly index: number
}

/**
 * Returns the reads that violate the semantics of a register. Each read must return the value of a
 * write that began before the read ended and that no other write had certainly replaced before the
 * read began.
 */
export function brokenReads(
  writes: readonly RegisterWrite[],
  reads: readonly RegisterRead[],
  initial: string,
): string[] {
  const first: RegisterWrite = {
    value: initial,
    outcome: 'ok',
    invokedAtMs: Number.NEGATIVE_INFINITY,
    endedAtMs: Number.NEGATIVE_INFINITY,
    index: -1,
  }
  const possible = [first, ...writes.filter(({ outcome }) => outcome !== 'fail')]
  const found: string[] = []
  for (const read of reads) {
    const sources = possible.filter(
      (write) => write.value === read.value && write.invokedAtMs <= read.endedAtMs,
    )
    const isExplained = sources.some(
      (source) => !possible.some((other) => replaced(source, other, read)),
    )
    if (!isExplained) {
      const why = sources.length === 0 ? 'nobody had written it' : 'it had been replaced'
      found.push(`operation ${read.index} reads ${read.value}: ${why}`)
    }
  }
  return found
}

/** Reports whether `other` began after `source` had ended, and ended before `read` began. */
function replaced(source: RegisterWrite, other: RegisterWrite, read: RegisterRead): boolean {
  if (other === source || other.outcome !== 'ok' || other.value === source.value) return false
  const sourceEndMs = source.outcome === 'ok' ? source.endedAtMs : Number.POSITIVE_INFINITY
  return other.invokedAtMs > sourceEndMs && other.endedAtMs < read.invokedAtMs
}
