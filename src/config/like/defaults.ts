import { type KeyRow, NO_LIMIT, type Value } from '../keys/row.ts'
import { type BrokerKey, brokerKeyRows, type TopicConfig } from '../keys.ts'
import { parseValue } from '../value.ts'
import type { ReleaseFacts } from './facts.ts'

/** The keys whose defaults stay Ottla's under `ottla.like`. */
const OWN_DEFAULTS: ReadonlySet<string> = new Set<BrokerKey>([
  // Who the node is, where it listens, and where its data is.
  'broker.id',
  'node.id',
  'process.roles',
  'listeners',
  'listener.security.protocol.map',
  'controller.listener.names',
  'log.dir',
  // How fast a cluster starts and fails over.
  'broker.heartbeat.interval.ms',
  'broker.session.timeout.ms',
  'controller.quorum.fetch.timeout.ms',
  'offsets.topic.num.partitions',
  'transaction.state.log.num.partitions',
  'share.coordinator.state.topic.num.partitions',
  // How much memory and how many connections the process takes.
  'log.segment.bytes',
  'log.segment.delete.delay.ms',
  'queued.max.request.bytes',
  'remote.log.manager.copier.thread.pool.size',
  'socket.listen.backlog.size',
  // Kafka's defaults name Java classes, or spell "not set" in another way.
  'group.consumer.assignors',
  'metric.reporters',
  'sasl.oauthbearer.expected.audience',
  // The releases with another default offer no share groups, but the gateway for Pub/Sub uses them.
  'group.share.partition.max.record.locks',
])

/** Returns the defaults that a release puts in place of Ottla's, those of memory storage too. */
export function releaseDefaults(release: ReleaseFacts): ReadonlyMap<KeyRow, Value> {
  const texts = new Map([...release.broker].map(([key, [, text]]) => [key, text]))
  // Kafka 4 advertises Produce from version 0 without serving it, so Fetch tells (KIP-896).
  texts.set('ottla.old.clients.enable', String(release.api.get('Fetch')?.[0] === 0))
  const defaults = new Map<KeyRow, Value>()
  for (const [key, text] of texts) {
    const row = brokerKeyRows.get(key)
    if (row === undefined || OWN_DEFAULTS.has(key)) continue
    const parsed = text === null ? { value: null } : parseValue(row, text)
    if ('reason' in parsed) throw new TypeError(`${key} of ${release.name} ${parsed.reason}`)
    defaults.set(row, parsed.value)
  }
  return defaults
}

/** In Kafka 3, the common limit on timestamps stands in for each direction that has none. */
export function withCommonTimestampLimit(config: TopicConfig): TopicConfig {
  const limit = (ms: number) => (ms < NO_LIMIT ? ms : config['message.timestamp.difference.max.ms'])
  return {
    ...config,
    'message.timestamp.before.max.ms': limit(config['message.timestamp.before.max.ms']),
    'message.timestamp.after.max.ms': limit(config['message.timestamp.after.max.ms']),
  }
}
