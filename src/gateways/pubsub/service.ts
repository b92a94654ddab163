import { Publisher } from '../../client/publisher.ts'
import { isAlone } from '../../config/node-roles.ts'
import { within } from '../../env/pause.ts'
import type { StartService } from '../../services/service.ts'
import { Declared } from './declared.ts'
import { Delivery } from './delivery/delivery.ts'
import { Directory } from './directory.ts'
import type { Gateway } from './gateway.ts'
import { limitUses } from './limits.ts'
import { type Method, methodsOf } from './methods.ts'
import { Names } from './names.ts'
import { openPubSubPort } from './port.ts'
import { LazySchemas } from './schemas/lazy-schemas.ts'
import { StatusError } from './status.ts'
import { Store } from './store.ts'
import { allSubscriptions } from './subscriptions/listing.ts'
import { Subscriptions } from './subscriptions/subscriptions.ts'
import { Deletion } from './topics/deletion.ts'
import { Publishing } from './topics/publishing.ts'
import { ResponseOrder } from './topics/response-order.ts'
import { Topics } from './topics/topics.ts'

/** How long the start and a call wait for the declared resources. */
const DECLARING_MS = 10_000

/** The API of Google Pub/Sub, by gRPC and REST. */
export const start: StartService = async (context) => {
  const { env, config, security } = context
  const client = context.client('ottla-pubsub')
  const { clock } = client.world
  const names = new Names(config.get('ottla.pubsub.default.project'))
  // These get connections of their own, so that publishing does not wait for a topic's creation.
  const store = new Store(client.fork(), env.logger)
  const directory = new Directory(client.fork(), store, names)
  const publisher = new Publisher(client, undefined, { looksUpWhenIdle: false })
  const gateway: Gateway = { context, client, publisher, names, store, directory }
  const schemas = new LazySchemas(gateway)
  const deletion = new Deletion(gateway)
  const topics = new Topics(gateway, deletion)
  const publishing = new Publishing(gateway, schemas.validate)
  const delivery = new Delivery(gateway)
  const subscriptions = new Subscriptions(gateway, topics, deletion, delivery)
  const responseOrder = new ResponseOrder(clock)
  const closeParts = async () => {
    deletion.close()
    await delivery.close()
    publisher.close()
  }
  try {
    const declared = new Declared(gateway, topics, subscriptions)
    const whenDeclared = () =>
      declared.pending &&
      within(clock, DECLARING_MS, declared.pending, () =>
        Promise.reject(new StatusError('UNAVAILABLE', 'The declared resources are not there yet.')),
      )
    const methods = methodsOf({
      Publish: responseOrder.publish(publishing.publish),
      ...topics.handlers,
      ...subscriptions.handlers,
      ...delivery.handlers,
      StreamingPull: responseOrder.streamingPull(delivery.handlers.StreamingPull),
      ...schemas.handlers,
    }).map((method) => after(whenDeclared, method))
    const { url, close } = await openPubSubPort(context, { security, clock, methods })
    declared.begin()
    // The start waits, so that Kafka clients find the declared topics, unless nodes are missing.
    const isReady = isAlone(config) || context.whyNotReady?.().length === 0
    if (isReady && declared.pending) {
      await within(clock, DECLARING_MS, declared.pending, () => undefined)
    }
    return {
      url,
      offers: { pubsub: { subscriptions: allSubscriptions(gateway, delivery) } },
      metrics: () => [...publishing.metrics(), ...delivery.metrics()],
      limits: () => limitUses(gateway),
      restored: () => {
        publisher.forget()
        store.forget()
        directory.forget()
        delivery.restored()
        declared.begin()
      },
      declaring: () => declared.pending,
      close: () => {
        declared.stop()
        return close().finally(closeParts)
      },
    }
  } catch (error) {
    await closeParts()
    throw error
  }
}

/** Lets the calls of a method wait for what `pending` returns, if anything. */
function after(pending: () => Promise<void> | undefined, method: Method): Method {
  const waiting =
    <Given extends unknown[], Result>(handle: (...given: Given) => Promise<Result>) =>
    (...given: Given) =>
      pending()?.then(() => handle(...given)) ?? handle(...given)
  if (method.kind === 'unary') return { ...method, handle: waiting(method.handle) }
  return method.kind === 'streaming' ? { ...method, handle: waiting(method.handle) } : method
}
