import type { Init, Operation, Transaction } from '../history.ts'
import type { Check } from './check.ts'

export const fencing: Check = {
  name: 'fencing',
  promise:
    'once another producer has taken over a transactional id, the previous one writes and commits nothing',
  find(history) {
    const found: string[] = []
    const inits = history.ok('init')
    for (const transaction of history.of('transaction')) {
      const takenAtMs = takenOverAtMs(inits, transaction)
      const { index, writes, outcome, wasAsked, endAskedAtMs, transactionalId } = transaction
      for (const { key, value, isAcked, sentAtMs } of writes) {
        if (isAcked && sentAtMs > takenAtMs) {
          found.push(`${transactionalId}: ${key} took ${value} of operation ${index}`)
        }
      }
      if (outcome === 'ok' && wasAsked === 'commit' && endAskedAtMs > takenAtMs) {
        found.push(`${transactionalId}: operation ${index} was committed`)
      }
    }
    return found
  },
}

/**
 * Returns when another process first completed an InitProducerId that it had started after this
 * one's had completed.
 */
function takenOverAtMs(
  inits: readonly Operation<Init>[],
  { process, transactionalId, invokedAtMs }: Operation<Transaction>,
): number {
  const ofId = inits.filter((init) => init.transactionalId === transactionalId)
  const own = ofId.filter((init) => init.process === process && init.endedAtMs <= invokedAtMs)
  const ownEndedAtMs = Math.max(...own.map(({ endedAtMs }) => endedAtMs))
  const others = ofId.filter((init) => init.process !== process && init.invokedAtMs > ownEndedAtMs)
  return Math.min(...others.map(({ endedAtMs }) => endedAtMs))
}
