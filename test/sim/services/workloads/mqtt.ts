import { brokenPromises } from '../../checks/check.ts'
import { missing, type Sent } from '../checks/messages.ts'
import { type MqttHistory, mqttChecks } from '../checks/mqtt.ts'
import { NODES, type Workload } from '../scene.ts'
import { MqttClient, type MqttClientOptions } from './mqtt-client.ts'

/**
 * Clients with persistent sessions move between the nodes. Three publish, with QoS 1, QoS 2 and
 * RETAIN. Two subscribe before the faults, and one during them.
 */
export const mqtt: Workload = {
  portKey: 'ottla.mqtt.port',
  port: 8500,
  begin(scene) {
    const { random } = scene
    const history: MqttHistory = {
      sent: [],
      receivers: [],
      arrivals: [],
      resumptions: [],
      retained: [],
      listings: [],
      records: [],
    }

    const connect = (options: MqttClientOptions) =>
      new MqttClient(scene, {
        onResumed: (isPresent) =>
          history.resumptions.push({ client: options.name, isPresent, atMs: scene.nowMs }),
        ...options,
      })

    const subscribe = async (receiver: string) => {
      const client = connect({
        name: receiver,
        onMessage: ({ payload, qos }) =>
          history.arrivals.push({ receiver, id: String(payload), qos, atMs: scene.nowMs }),
      })
      await client.subscribe('data/#')
      history.receivers.push({ name: receiver, sinceMs: scene.nowMs })
    }

    /** Has up to three messages on their way. */
    const publisher = (name: string, qos: 1 | 2, sent: Sent[], topic: () => string) => {
      const client = connect({ name })
      const publish = async () => {
        const message: Sent = { id: `<${name}-${sent.length}>`, key: topic(), sentMs: scene.nowMs }
        sent.push(message)
        const isAcked = await client.publish(
          message.key,
          message.id,
          qos,
          sent === history.retained,
        )
        if (isAcked) message.ackedMs = scene.nowMs
        return isAcked
      }
      return scene.repeat(800, async () => {
        const outcomes = await Promise.all(Array.from({ length: random.between(1, 3) }, publish))
        return outcomes.every((isAcked) => isAcked)
      })
    }

    const listRetained = async (node: number) => {
      const ids: string[] = []
      const client = connect({
        name: `lister-${node}`,
        node,
        onMessage: ({ payload }) => ids.push(String(payload)),
      })
      await client.subscribe('state/#')
      // No packet says that the last retained message has come.
      await scene.world.sleep(2_000)
      history.listings.push({ node, ids })
    }

    return {
      history,
      async prepare() {
        await Promise.all(['first', 'second'].map(subscribe))
      },
      async work() {
        await Promise.all([
          publisher('one', 1, history.sent, () => `data/one/${random.below(2)}`),
          publisher('two', 2, history.sent, () => `data/two/${random.below(2)}`),
          // Each topic is left after a few messages, so that a loss is not overwritten.
          publisher('kept', 1, history.retained, () => `state/${history.retained.length >> 2}`),
          scene.pause(10_000).then(() => subscribe('late')),
        ])
        await scene.arrival(() => missing(history, history.arrivals))
        await Promise.all(NODES.map(listRetained))
        await scene.repeat(100, async () => {
          const ids = await scene.valuesOf('mqtt', 2)
          for (const id of ids ?? []) {
            history.records.push({ id, wasHeldUp: scene.heldUp.some((each) => each.includes(id)) })
          }
          return ids !== undefined
        })
      },
      broken: () => brokenPromises(mqttChecks, history),
    }
  },
}
