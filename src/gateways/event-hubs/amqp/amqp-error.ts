/** Maps each error condition of AMQP and Azure to the status code in a reply to a request. */
const STATUSES = {
  'amqp:connection:forced': 503,
  'amqp:connection:framing-error': 400,
  'amqp:decode-error': 400,
  'amqp:illegal-state': 400,
  'amqp:internal-error': 500,
  'amqp:link:detach-forced': 503,
  'amqp:link:message-size-exceeded': 403,
  'amqp:link:stolen': 410,
  'amqp:link:transfer-limit-exceeded': 403,
  'amqp:not-allowed': 400,
  'amqp:not-found': 404,
  'amqp:resource-limit-exceeded': 403,
  'amqp:unauthorized-access': 401,
  'com.microsoft:argument-error': 400,
  'com.microsoft:argument-out-of-range': 400,
  'com.microsoft:server-busy': 503,
  'com.microsoft:timeout': 408,
} as const

export type Condition = keyof typeof STATUSES

/** An error that is sent to the client. Its condition tells an SDK whether to try again. */
export class AmqpError extends Error {
  override readonly name = 'AmqpError'
  readonly condition: Condition

  constructor(condition: Condition, message: string) {
    super(message)
    this.condition = condition
  }

  get status(): number {
    return STATUSES[this.condition]
  }
}

export function decodeError(reason: string): AmqpError {
  return new AmqpError('amqp:decode-error', reason)
}

/**
 * Returns the error for a missing feature. `what` begins a sentence, as in "A transaction". The
 * condition is not `amqp:not-implemented`, after which the SDKs for Go and Java try again.
 */
export function notServed(what: string): AmqpError {
  return new AmqpError('amqp:not-allowed', `${what} is not served by Ottla.`)
}
