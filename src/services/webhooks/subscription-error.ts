/** Refuses what a user asked for. The message says why, and never has a secret. */
export class SubscriptionError extends Error {
  override readonly name = 'SubscriptionError'
  readonly kind: 'invalid' | 'unknown' | 'conflict'

  constructor(kind: SubscriptionError['kind'], message: string) {
    super(message)
    this.kind = kind
  }
}

export function invalid(message: string): SubscriptionError {
  return new SubscriptionError('invalid', message)
}

export function unknownSubscription(name: string): SubscriptionError {
  return new SubscriptionError('unknown', `there is no subscription ${name}`)
}
