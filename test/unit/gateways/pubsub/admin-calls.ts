import '../../../cloud-sdks.ts'
import { PubSub, type protos, v1 } from '@google-cloud/pubsub'
import { expect } from 'vitest'
import { CODES, type Code } from '../../../../src/gateways/pubsub/status.ts'
import { pubsubOptions } from '../../../cloud-sdks.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'
import { startGateway } from '../gateway.ts'

export type Subscription = protos.google.pubsub.v1.ISubscription
export type PubsubMessage = protos.google.pubsub.v1.IPubsubMessage

export const PROJECT = 'projects/default'
export const data = Buffer.from('data')

let names = 0

export const fresh = (collection: string) => `${PROJECT}/${collection}/name-${++names}`
export const idOf = (name: string) => name.slice(name.lastIndexOf('/') + 1)

export function refused(call: Promise<unknown>, code: Code, text = '') {
  const error = { code: CODES[code].number, details: expect.stringContaining(text) }
  return expect(call).rejects.toMatchObject(error)
}

/** A broker with the stock clients for it, for the caller to close. */
export async function startWithClients() {
  const log: LogLine[] = []
  const logger = recordingLogger(log, ['warn'])
  const gateway = await startGateway({ http: false, pubsub: true, logger })
  const pubsub = new PubSub(pubsubOptions(gateway.broker.pubsubUrl))
  const options = await pubsub.getClientConfig()
  const publisher = new v1.PublisherClient(options)
  const subscriber = new v1.SubscriberClient(options)
  const schemas = new v1.SchemaServiceClient(options)

  async function newTopic(fields: protos.google.pubsub.v1.ITopic = {}): Promise<string> {
    const [{ name }] = await publisher.createTopic({ name: fresh('topics'), ...fields })
    return name ?? ''
  }

  async function subscribe(topic: string, fields: Subscription = {}) {
    const name = fresh('subscriptions')
    const [subscription] = await subscriber.createSubscription({ name, topic, ...fields })
    return { ...subscription, name: subscription.name ?? '' }
  }

  async function publish(topic: string, ...messages: PubsubMessage[]) {
    const [{ messageIds }] = await publisher.publish({ topic, messages })
    return messageIds ?? []
  }

  async function close() {
    await Promise.all([pubsub, publisher, subscriber, schemas].map((client) => client.close()))
    await gateway.close()
  }

  return {
    gateway,
    log,
    pubsub,
    publisher,
    subscriber,
    schemas,
    newTopic,
    subscribe,
    publish,
    close,
  }
}
