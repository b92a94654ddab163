// The rules of an account. They know nothing of the broker.

export class Refusal extends Error {}

export const NO_ACCOUNT = { isOpen: false, balance: 0 }

/** Returns the account after an event. */
export function evolve(account, event) {
  if (event.type === 'opened') return { isOpen: true, balance: 0 }
  const change = event.type === 'deposited' ? event.amount : -event.amount
  return { ...account, balance: account.balance + change }
}

/** Returns the events that a command leads to, or throws `Refusal`. */
export function decide(account, { type, amount }) {
  if (!Number.isSafeInteger(amount) || amount <= 0) throw new Refusal('the amount is not valid')
  if (type === 'open') {
    if (account.isOpen) throw new Refusal('the account exists')
    return [{ type: 'opened' }, { type: 'deposited', amount }]
  }
  if (!account.isOpen) throw new Refusal('there is no such account')
  if (type === 'deposit') return [{ type: 'deposited', amount }]
  if (amount > account.balance) throw new Refusal('the balance is too low')
  return [{ type: 'withdrawn', amount }]
}
