import type { Handler } from '../request-context.ts'
import { outcomeOf } from '../responses.ts'

// UnregisterBroker v0
// Removes the registration of a broker that will not return (KIP-631). If it is still running, its
// next heartbeat fails and it registers again.
export const unregisterBroker: Handler<'UnregisterBroker'> = async (context, { brokerId }) => ({
  throttleTimeMs: 0,
  ...(await outcomeOf(context.broker.controller.brokers.unregister(brokerId))),
})
