import type { HttpRequest } from '../../../../src/env/env.ts'
import { brokenPromises } from '../../checks/check.ts'
import { undelivered, type WebhooksHistory, webhooksChecks } from '../checks/webhooks.ts'
import { bytesOf, serve } from '../http.ts'
import { HOST, NODES, type Workload } from '../scene.ts'

const TOPIC = 'hooked'
const RECEIVER_PORT = 3000
/** The receiver refuses these records every time. */
const POISON = /[05]3$/

/**
 * Clients publish through the HTTP gateway, and create subscriptions before and during the faults.
 * The receiver is slow, and fails now and then.
 */
export const webhooks: Workload = {
  portKey: 'ottla.http.port',
  port: 8200,
  begin(scene) {
    const { random, world } = scene
    const history: WebhooksHistory = {
      sent: [],
      receivers: [],
      arrivals: [],
      deadLetters: [],
      listings: [],
    }

    const respond = async (request: HttpRequest) => {
      const id = String(await bytesOf(request.body))
      const status = POISON.test(id) || random.oneIn(10) ? random.pick([500, 500, 503]) : 200
      history.arrivals.push({ receiver: request.path.slice(1), id, status, atMs: scene.nowMs })
      await scene.pause(random.oneIn(10) ? 500 : 20)
      return { status, headers: {}, body: '' }
    }

    const subscribe = async (name: string) => {
      const json = {
        name,
        topic: TOPIC,
        url: `http://${HOST}:${RECEIVER_PORT}/${name}`,
        orderedByKey: name.startsWith('ordered'),
        payload: 'raw',
        retryDelaysMs: [100, 500],
        maxAttempts: 4,
        deadLetterTopic: `dead-${name}`,
      }
      const { status } = await scene.call('POST', '/v1/subscriptions', { json })
      if (status === 201) history.receivers.push({ name, sinceMs: scene.nowMs })
      return status === 201
    }

    const subscribeLater = async () => {
      await scene.pause(10_000)
      for (let attempt = 0; attempt < 3; attempt++) {
        if (await subscribe(`${random.pick(['ordered', 'plain'])}-late-${attempt}`)) return
      }
    }

    const readDeadLetters = async (receiver: string) => {
      for (const id of (await scene.valuesOf(`dead-${receiver}`, 1)) ?? []) {
        const isKnown = history.deadLetters.some(
          (each) => each.id === id && each.receiver === receiver,
        )
        if (!isKnown) history.deadLetters.push({ receiver, id })
      }
    }

    return {
      history,
      async prepare() {
        const failed = (error: unknown) => world.fail(error)
        await scene.network.listen(HOST, RECEIVER_PORT, (each) => serve(each, { respond, failed }))
        await scene.kafka.createTopic(TOPIC, 2)
        for (const kind of ['ordered', 'plain']) {
          for (let attempt = 0; !(await subscribe(`${kind}-${attempt}`)); attempt++)
            await scene.pause(500)
        }
      },
      async work() {
        const writing = scene.write(history.sent, async ({ id, key }) => {
          const path = `/v1/topics/${TOPIC}/records?key=${key}`
          const headers = { 'content-type': 'text/plain' }
          return (await scene.call('POST', path, { text: id, headers })).status === 200
        })
        await Promise.all([writing, subscribeLater()])
        await scene.arrival(async () => {
          for (const { name } of history.receivers) await readDeadLetters(name)
          return undelivered(history)
        })
        for (const node of NODES) {
          type Listing = { subscriptions: { name: string }[] }
          const { subscriptions } = await scene.insist<Listing>('GET', '/v1/subscriptions', {
            node,
          })
          history.listings.push({ node, names: subscriptions.map(({ name }) => name) })
        }
      },
      broken: () => brokenPromises(webhooksChecks, history),
    }
  },
}
