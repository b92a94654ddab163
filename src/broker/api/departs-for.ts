import { ErrorCode, KafkaError } from '#protocol'
import { type Departure, departs } from '../../config/like/departures.ts'
import { COMPLETION_WAIT_MS } from '../txn/limits.ts'
import type { RequestContext } from './request-context.ts'
import { isOwnRequest } from './services-of-nodes.ts'

/**
 * Reports whether the answer to a request departs from Kafka in this, as it does without
 * `ottla.like`. Ottla's own nodes, services and library always keep the departure.
 */
export function departsFor(context: RequestContext, name: Departure): boolean {
  if (departs(context.broker.config, name) || isOwnRequest(context)) return true
  context.likeCauses?.add(name)
  return false
}

/** Returns the error for a request to the controller that leaves it no time, if it is refused. */
export function refusalOfTimeout(
  context: RequestContext,
  timeoutMs: number,
): KafkaError | undefined {
  if (timeoutMs > 0 || departsFor(context, 'timeout of 0')) return undefined
  return new KafkaError(ErrorCode.REQUEST_TIMED_OUT, `the request has a timeout of ${timeoutMs} ms`)
}

/** Returns how long a request waits for the markers of its producer's last transaction. */
export function completionWaitMs(context: RequestContext): number {
  return departsFor(context, 'waits for markers') ? COMPLETION_WAIT_MS : 0
}
