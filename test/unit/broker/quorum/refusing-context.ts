import type { BrokerContext } from '../../../../src/broker/api/request-context.ts'

/**
 * Returns a broker context that throws when a handler uses a missing module. Without an authorizer
 * everything is allowed.
 */
export function refusingContext(there: Partial<BrokerContext>): BrokerContext {
  // The cast is safe, since missing modules throw when they are used.
  return new Proxy(there, {
    get: (target, name) => {
      const value: unknown = Reflect.get(target, name)
      if (value === undefined && name !== 'authorizer')
        throw new Error(`this node has no ${String(name)}`)
      return value
    },
  }) as BrokerContext
}
