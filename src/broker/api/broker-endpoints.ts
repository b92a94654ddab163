import type { BrokerImage, ClusterImage } from '../metadata/image.ts'
import type { RequestContext } from './request-context.ts'

/** A broker with the address under which the calling client reaches it. */
export interface ReachableBroker extends BrokerImage {
  readonly host: string
  readonly port: number
}

/**
 * Returns the address under which the caller reaches a broker, on the same listener as this
 * connection. For this broker it is the address advertised to the caller. Undefined if the broker
 * is unknown or has no such listener.
 */
export function endpointOf(
  { broker, caller }: RequestContext,
  brokerId: number,
): { readonly host: string; readonly port: number } | undefined {
  if (brokerId === broker.brokerId) return caller.advertised
  return broker.metadata.current.brokers.get(brokerId)?.endpoints.get(caller.listenerName)
}

/** Returns all brokers that the caller can reach; fenced ones only if `includesFenced` says so. */
export function reachableBrokers(
  context: RequestContext,
  includesFenced: (brokerId: number) => boolean,
): ReachableBroker[] {
  const brokers: ReachableBroker[] = []
  for (const broker of context.broker.metadata.current.brokers.values()) {
    if (broker.fenced && !includesFenced(broker.brokerId)) continue
    const endpoint = endpointOf(context, broker.brokerId)
    if (endpoint === undefined) continue
    brokers.push({ ...broker, host: endpoint.host, port: endpoint.port })
  }
  return brokers
}

/**
 * Returns the broker to name as the controller: the active controller if it is an unfenced broker,
 * otherwise any unfenced broker, since all of them forward admin requests (KIP-590). -1 if there is
 * none.
 */
export function controllerForClients({ brokers, controllerId }: ClusterImage): number {
  if (brokers.get(controllerId)?.fenced === false) return controllerId
  for (const { brokerId, fenced } of brokers.values()) if (!fenced) return brokerId
  return -1
}
