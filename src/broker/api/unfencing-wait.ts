import { within } from '../../env/pause.ts'
import { controllerForClients } from './broker-endpoints.ts'
import type { BrokerContext } from './request-context.ts'

/** Clients get what there is after this time, which is below their timeouts for requests. */
const MOST_WAIT_MS = 5_000

/** The wait of each node, or undefined once it is over. */
const waits = new WeakMap<BrokerContext, Promise<void> | undefined>()

/**
 * Lets requests for the brokers of a cluster wait until the first one is unfenced. Kafka opens its
 * ports only then, and kafkajs gives up if an answer names no controller. A node here opens them
 * just before, since other nodes take a leader whose port is closed for dead.
 */
export function whenAnyIsUnfenced(broker: BrokerContext): Promise<void> | undefined {
  if (waits.has(broker)) return waits.get(broker)
  const { metadata, clock } = broker
  const isOver = () => void waits.set(broker, undefined)
  if (controllerForClients(metadata.current) !== -1) return isOver()
  const unfenced = new Promise<void>((resolve) => {
    metadata.subscribe((image) => controllerForClients(image) !== -1 && resolve())
  })
  const wait = within(clock, MOST_WAIT_MS, unfenced, () => undefined).then(isOver)
  waits.set(broker, wait)
  return wait
}
