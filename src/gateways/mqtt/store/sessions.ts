import { routeOf } from '../../../config/keys/mqtt-store.ts'
import { type LimitUse, limitUse } from '../../../config/limit-use.ts'
import type { MqttClientRow } from '../../../services/listings.ts'
import type { List } from '../../../services/offers.ts'
import type { Metric, ServiceContext } from '../../../services/service.ts'
import type { Sessions } from '../model/sessions.ts'
import { Routes } from '../routing/routes.ts'
import type { MemoryKey } from './memory-limits.ts'
import { Store } from './store.ts'

/** Keeps the state of MQTT in topics of the cluster. It creates none before it is used. */
export function createSessions(
  context: ServiceContext,
): Sessions & { readonly list: List<MqttClientRow>; limits(): LimitUse[] } {
  const { config } = context
  const client = context.client('ottla-mqtt')
  const routed = config.get('ottla.mqtt.routes').map(routeOf)
  const routes = new Routes(routed, config.get('ottla.mqtt.topic'))
  let isClosed = false
  const restored = () => {
    store.abandon()
    if (!isClosed) store = new Store(context, client, routes, restored)
  }
  let store = new Store(context, client, routes, restored)
  const useOf = (key: MemoryKey, used: number) => ({
    ...limitUse(config, key, used),
    max: store.context.limits.maxBytes(key),
  })
  return {
    open: (request, link) => store.open(request, link),
    kafkaTopicsOf: (filter) => routes.kafkaTopicsOf(filter),
    list: (user, selection) => store.list(user, selection),
    restored,
    metrics: () => [...metricsOf(store), store.context.losses.metric()],
    limits: () => [
      useOf('ottla.mqtt.sessions.max.bytes', store.context.table.sizeBytes),
      useOf('ottla.mqtt.retained.max.bytes', store.context.retained.sizeBytes),
    ],
    close: () => {
      isClosed = true
      return store.close()
    },
  }
}

function metricsOf({ context, isKnown }: Store): Metric[] {
  const { messageWriter, counts, table, retained } = context
  const rows = [
    ['messages_stored_total', messageWriter.count, 'MQTT messages that this node has stored.'],
    ['messages_sent_total', counts.deliveries, 'MQTT messages that this node has sent.'],
    ['subscriptions', counts.subscriptions, 'Subscriptions of the MQTT clients of this node.'],
  ] as const
  const ofCluster = [
    ['sessions', table.rows.size, 'MQTT sessions of the cluster, connected or not.'],
    ['sessions_bytes', table.sizeBytes, 'Memory for the MQTT sessions of the cluster.'],
    ['retained_messages', retained.count, 'Retained MQTT messages of the cluster.'],
    ['retained_bytes', retained.sizeBytes, 'Memory for the retained MQTT messages.'],
  ] as const
  return [...rows, ...(isKnown ? ofCluster : [])].map(([name, value, help]) => ({
    name: `ottla_mqtt_${name}`,
    type: name.endsWith('_total') ? 'counter' : 'gauge',
    help,
    samples: [{ value, labels: {} }],
  }))
}
