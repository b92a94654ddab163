import { brokenPromises } from '../../checks/check.ts'
import { type PubsubHistory, pubsubChecks, unacknowledged } from '../checks/pubsub.ts'
import type { Workload } from '../scene.ts'

const TOPIC = 'projects/default/topics/published'
const SUBSCRIPTIONS = '/v1/projects/default/subscriptions'
/** The shortest that the API allows. */
const DEADLINE_SECONDS = 10

interface Pulled {
  readonly receivedMessages?: readonly { ackId: string; message: { data: string } }[]
}

/**
 * Clients publish with ordering keys, by REST. Each subscription has two subscribers, which
 * acknowledge most messages, nack some, and forget a few.
 */
export const pubsub: Workload = {
  portKey: 'ottla.pubsub.port',
  port: 8300,
  begin(scene) {
    const { random } = scene
    const history: PubsubHistory = { sent: [], receivers: [], arrivals: [], acks: [] }
    let pulls = 0

    const acknowledge = async (receiver: string, messages: { id: string; ackId: string }[]) => {
      const acks: PubsubHistory['acks'] = messages.map(({ id }) => ({
        receiver,
        id,
        atMs: scene.nowMs,
      }))
      history.acks.push(...acks)
      const json = { ackIds: messages.map(({ ackId }) => ackId) }
      const { status, text } = await scene.call(
        'POST',
        `${SUBSCRIPTIONS}/${receiver}:acknowledge`,
        { json },
      )
      for (const [index, ack] of acks.entries()) {
        ack.endedMs = scene.nowMs
        if (status === 200) ack.outcome = 'ok'
        // The error of exactly-once delivery names the ids that had no effect.
        else if (text.includes(`"${json.ackIds[index]}"`)) ack.outcome = 'refused'
      }
    }

    const pull = async (receiver: string) => {
      const path = `${SUBSCRIPTIONS}/${receiver}`
      const askedMs = scene.nowMs
      const { json } = await scene.call<Pulled>('POST', `${path}:pull`, {
        json: { maxMessages: random.pick([2, 20, 20]) },
      })
      const messages = (json?.receivedMessages ?? []).map(({ ackId, message }) => ({
        ackId,
        id: atob(message.data),
      }))
      const pull = pulls++
      for (const { id } of messages)
        history.arrivals.push({ receiver, id, pull, askedMs, atMs: scene.nowMs })
      await scene.pause(50)
      const isFailing = !scene.isHealed && random.oneIn(8)
      const failed = isFailing ? messages.splice(random.below(messages.length)) : []
      if (messages.length > 0) await acknowledge(receiver, messages)
      if (failed.length === 0 || random.oneIn(4)) return
      const nack = { ackIds: failed.map(({ ackId }) => ackId), ackDeadlineSeconds: 0 }
      await scene.call('POST', `${path}:modifyAckDeadline`, { json: nack })
    }

    const subscriber = async (receiver: string) => {
      for (;;) {
        await scene.pause(1_000)
        await pull(receiver)
      }
    }

    return {
      history,
      async prepare() {
        await scene.insist('PUT', `/v1/${TOPIC}`, { json: {} })
        for (const name of [
          random.pick(['plain', 'ordered']),
          random.pick(['once', 'once-ordered']),
        ]) {
          const json = {
            topic: TOPIC,
            ackDeadlineSeconds: DEADLINE_SECONDS,
            enableMessageOrdering: name.includes('ordered'),
            enableExactlyOnceDelivery: name.includes('once'),
          }
          await scene.insist('PUT', `${SUBSCRIPTIONS}/${name}`, { json })
          history.receivers.push({ name, sinceMs: scene.nowMs })
        }
      },
      async work() {
        for (const { name } of [...history.receivers, ...history.receivers]) void subscriber(name)
        await scene.write(history.sent, async ({ id, key }) => {
          const json = { messages: [{ data: btoa(id), orderingKey: key }] }
          return (await scene.call('POST', `/v1/${TOPIC}:publish`, { json })).status === 200
        })
        // A message whose acknowledgement a fault has lost would come again after its deadline.
        await scene.world.sleep(DEADLINE_SECONDS * 1_000 + 1_000)
        await scene.arrival(() => unacknowledged(history))
      },
      broken: () => brokenPromises(pubsubChecks, history),
    }
  },
}
