import type { Charge } from '../../broker/quota/client-quotas.ts'
import type { Clock } from '../../env/env.ts'

/** How long quota usage is added up before the broker and its services tell each other of it. */
const SUMMING_MS = 50

/**
 * Returns a listener for `ClientQuotas.onCharge` that adds the charges up, and sends the sums. A
 * user has one quota on a node, and the broker and its services each keep a count of it.
 */
export function sendingSums(
  clock: Clock,
  send: (charges: readonly Charge[]) => void,
): (charge: Charge) => void {
  const sums = new Map<string, Omit<Charge, 'amount'> & { amount: number }>()
  const sendAll = () => {
    send([...sums.values()])
    sums.clear()
  }
  return (charge) => {
    if (sums.size === 0) clock.after(SUMMING_MS, sendAll)
    const name = `${charge.kind} ${charge.user.length} ${charge.user}${charge.clientId}`
    sums.getOrInsertComputed(name, () => ({ ...charge, amount: 0 })).amount += charge.amount
  }
}
