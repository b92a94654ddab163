import type { BrokerConfig } from '../../../config/broker-config.ts'
import { Targets } from '../../../security/targets.ts'
import { type Filter, FilterError, parseFilter } from '../../../services/push/filter.ts'
import { refuseHttpUrl } from '../../../services/push/http-url.ts'
import { invalid, StatusError } from '../status.ts'
import type { StoredSubscription } from '../stored.ts'
import { isPushed } from './terms.ts'

export function checkFilter(text: string): Filter {
  try {
    return parseFilter(text, { isPubSub: true })
  } catch (error) {
    if (!(error instanceof FilterError)) throw error
    throw invalid(`Invalid filter expression: ${error.message}.`)
  }
}

export function checkPushEndpoint(config: BrokerConfig, endpoint: string): void {
  const ofForm = refuseHttpUrl(endpoint)
  const refusal = ofForm === undefined ? Targets.of(config).refuseUrl(endpoint) : `it ${ofForm}`
  if (refusal !== undefined) throw invalid(`Invalid push endpoint given: ${refusal}.`)
}

export function refuseDetached({ isDetached }: StoredSubscription): StatusError | undefined {
  if (!isDetached) return undefined
  return new StatusError('FAILED_PRECONDITION', 'The subscription is detached from its topic.')
}

export function refusePull(subscription: StoredSubscription): StatusError | undefined {
  if (!isPushed(subscription)) return refuseDetached(subscription)
  const message = 'This method is not supported for this subscription type.'
  return new StatusError('FAILED_PRECONDITION', message)
}
