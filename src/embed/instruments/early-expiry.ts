// Detects records that expire on arrival. Clients stamp records with the machine's time, so that
// happens once the broker's clock is further ahead than a topic's retention.
import type { Requests } from '#protocol'
import { durationText } from '../../base/duration.ts'
import type { BrokerContext } from '../../broker/api/request-context.ts'
import type { TopicConfig } from '../../config/topic-config.ts'
import type { ControllableClock } from '../../env/controllable/clock.ts'
import { warn } from '../../env/node/terminal/warning.ts'
import { HEADER_BYTES, maxTimestampOf } from '../../records/batch.ts'
import type { ClusterView } from '../view/cluster-view.ts'

const ADVICE =
  'Set the clock back with clock.reset() or reset({ clock: true }), stamp the records with clock.now(), or give the topic message.timestamp.type=LogAppendTime.'

/** Warns once for each topic if a client sends records that have already expired. */
export class EarlyExpiry {
  readonly #clock: ControllableClock
  readonly #told = new Set<string>()

  constructor(clock: ControllableClock) {
    this.#clock = clock
  }

  check({ metadata, config, logger }: BrokerContext, { topicData }: Requests['Produce']): void {
    const { leadMs } = this.#clock
    if (leadMs <= 0) return
    const { topicsByName, topicsById } = metadata.current
    for (const { name, topicId, partitionData } of topicData) {
      const topic = topicsByName.get(name) ?? topicsById.get(topicId)
      if (topic === undefined || this.#told.has(topic.topicId)) continue
      const configs = config.topicConfig(topic.configs)
      const oldestMs = this.#clock.now() - configs['retention.ms']
      const isExpired = partitionData.some(({ records }) => isBefore(records, oldestMs))
      if (!isExpired || !expiresEarly(configs, leadMs)) continue
      this.#told.add(topic.topicId)
      const text = `new records of ${topic.name} are already expired: ${cause(configs, leadMs)}`
      if (logger.isLevelEnabled('warn')) logger.warn({ topic: topic.name }, text)
      else warn(text)
    }
  }
}

/** Returns a hint for a timeout's error if the advanced clock may have expired records. */
export function expiryText(view: ClusterView, name: string, leadMs: number): string | undefined {
  const topic = view.isStopped ? undefined : view.image.topicsByName.get(name)
  if (topic === undefined) return undefined
  const configs = view.newest.config.topicConfig(topic.configs)
  const isTrimmed = view.running.some(({ replicas }) =>
    topic.partitions.some((_, index) => replicas.find(name, false, index)?.log.logStartOffset),
  )
  if (!isTrimmed || !expiresEarly(configs, leadMs)) return undefined
  return `Retention has deleted records, and new ones expire at once: ${cause(configs, leadMs)}`
}

function expiresEarly(configs: TopicConfig, leadMs: number): boolean {
  const retentionMs = configs['retention.ms']
  const deletes = configs['cleanup.policy'].includes('delete') && retentionMs >= 0
  return deletes && leadMs >= retentionMs && configs['message.timestamp.type'] === 'CreateTime'
}

function isBefore(batch: Buffer | null, timeMs: number): boolean {
  const newestMs = batch === null || batch.length < HEADER_BYTES ? -1 : maxTimestampOf(batch, 0)
  return newestMs >= 0 && newestMs <= timeMs
}

function cause(configs: TopicConfig, leadMs: number): string {
  const lead = durationText(leadMs < 1_000 ? leadMs : Math.round(leadMs / 1_000) * 1_000)
  const retention = durationText(configs['retention.ms'])
  return `the broker's clock is ${lead} ahead of the clients', and retention.ms is ${retention}. ${ADVICE}`
}
