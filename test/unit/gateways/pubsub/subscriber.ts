import '../../../cloud-sdks.ts'
import { PubSub, type protos, v1 } from '@google-cloud/pubsub'
import { expect, onTestFinished } from 'vitest'
import { pubsubOptions } from '../../../cloud-sdks.ts'

export type Received = protos.google.pubsub.v1.IReceivedMessage
export type Settings = protos.google.pubsub.v1.ISubscription
type StreamRequest = protos.google.pubsub.v1.IStreamingPullRequest
type StreamResponse = protos.google.pubsub.v1.IStreamingPullResponse
/** The data alone, or with more. */
export type Outgoing =
  string | { data: string | Buffer; orderingKey?: string; attributes?: Record<string, string> }

export const INVALID_ARGUMENT = 3
export const NOT_FOUND = 5
export const ALREADY_EXISTS = 6
export const FAILED_PRECONDITION = 9
export const UNAVAILABLE = 14

export const textsOf = (all: readonly Received[]) => all.map(({ message }) => `${message?.data}`)
export const idsOf = (all: readonly Received[]) => all.map(({ ackId }) => ackId ?? '')
export const counted = (count: number, prefix = '') =>
  Array.from({ length: count }, (_, index) => `${prefix}${index}`)

let nameCount = 0

/** The stock clients for the gateway of one node. */
export async function clientsFor(url: string | undefined) {
  const pubsub = new PubSub(pubsubOptions(url))
  const options = await pubsub.getClientConfig()
  const publisher = new v1.PublisherClient(options)
  const subscriber = new v1.SubscriberClient(options)

  async function topic(id = `topic-${nameCount++}`, more = {}) {
    const name = `projects/default/topics/${id}`
    await publisher.createTopic({ name, ...more })
    return topicNamed(id)
  }

  function topicNamed(id: string) {
    const name = `projects/default/topics/${id}`
    return {
      id,
      name,
      async publish(...outgoing: (Outgoing | Outgoing[])[]) {
        const messages = outgoing.flat().map((each) => {
          const { data, ...rest } = typeof each === 'string' ? { data: each } : each
          return { data: Buffer.from(data), ...rest }
        })
        for (let at = 0; at < messages.length; at += 1_000) {
          await publisher.publish({ topic: name, messages: messages.slice(at, at + 1_000) })
        }
      },
      async subscribe(settings: Settings = {}, subscriptionId = `subscription-${nameCount++}`) {
        const subscription = subscriptionNamed(subscriptionId)
        await subscriber.createSubscription({ name: subscription.name, topic: name, ...settings })
        return subscription
      },
    }
  }

  function subscriptionNamed(id: string) {
    const subscription = `projects/default/subscriptions/${id}`
    const pull = async (maxMessages = 1_000, returnImmediately = true) => {
      const [response] = await subscriber.pull({ subscription, maxMessages, returnImmediately })
      return response.receivedMessages ?? []
    }
    const ack = (all: readonly Received[]) =>
      subscriber.acknowledge({ subscription, ackIds: idsOf(all) })
    const modify = (all: readonly Received[], ackDeadlineSeconds: number) =>
      subscriber.modifyAckDeadline({ subscription, ackIds: idsOf(all), ackDeadlineSeconds })
    return {
      id,
      name: subscription,
      pull,
      ack,
      modify,
      nack: (all: readonly Received[]) => modify(all, 0),
      /** Acknowledges all that there is now, and returns its data. */
      async drain() {
        const texts: string[] = []
        for (let all = await pull(); all.length > 0; all = await pull()) {
          texts.push(...textsOf(all))
          await ack(all)
        }
        return texts
      },
      stream: (first: StreamRequest = {}) => streamOf({ subscription, ...first }),
    }
  }

  function streamOf(first: StreamRequest) {
    const call = subscriber.streamingPull()
    const responses: StreamResponse[] = []
    const received: Received[] = []
    call.on('data', (response: StreamResponse) => {
      responses.push(response)
      received.push(...(response.receivedMessages ?? []))
    })
    const failure = new Promise<{ code: number }>((resolve) => call.on('error', resolve))
    onTestFinished(() => call.cancel())
    call.write({ streamAckDeadlineSeconds: 10, ...first })
    return {
      responses,
      received,
      failure,
      write: (request: StreamRequest) => call.write(request),
      /** Resolves to the data of all its messages, when they are so many. */
      async has(count: number) {
        await expect.poll(() => received.length, { interval: 5 }).toBeGreaterThanOrEqual(count)
        return textsOf(received)
      },
      /** Resolves when the server has answered a keep-alive. */
      async ping() {
        const answers = () =>
          responses.filter(
            (each) =>
              !each.receivedMessages?.length &&
              !each.acknowledgeConfirmation &&
              !each.modifyAckDeadlineConfirmation,
          ).length
        const before = answers()
        call.write({})
        await expect.poll(answers, { interval: 5 }).toBeGreaterThan(before)
      },
    }
  }

  const close = () => Promise.all([pubsub.close(), publisher.close(), subscriber.close()])
  return { pubsub, publisher, subscriber, topic, topicNamed, subscriptionNamed, close }
}

export type Clients = Awaited<ReturnType<typeof clientsFor>>
