import { type LimitUse, limitUse } from '../../config/limit-use.ts'
import type { BrokerContext } from '../api/request-context.ts'
import {
  MAX_CLIENT_METRICS,
  MAX_GROUPS_WITH_CONFIGS,
  MAX_SCRAM_CREDENTIALS,
} from '../controller/limits.ts'
import type { LogManager } from '../log/log-manager.ts'

/** Returns the use of each limit on something that accumulates in a broker. */
export function limitUses(broker: BrokerContext, logs: LogManager): LimitUse[] {
  return [
    broker.transactions.limit(),
    ...broker.groups.limits(),
    broker.shareCoordinator.limit(),
    ...ofLogs(broker, logs),
    ...ofMetadata(broker),
  ]
}

/** A limit of each partition is reported for the partition that is nearest to it. */
function ofLogs({ config }: BrokerContext, logs: LogManager): LimitUse[] {
  let [partitions, producers, mostProducers] = [0, 0, 0]
  let keys: LimitUse | undefined
  for (const log of logs.all()) {
    partitions++
    producers += log.producerCount
    mostProducers = Math.max(mostProducers, log.producerCount)
    if (log.keyIndex === undefined) continue
    const key = 'ottla.key.index.max.keys'
    const max = log.config[key]
    // Counting keys reads files, which is needless in a log with too few records.
    const used = log.logEndOffset - log.logStartOffset < max / 2 ? 0 : log.keyIndex.countKeys()
    if (used && (keys === undefined || used / max > keys.used / keys.max)) keys = { key, used, max }
  }
  return [
    limitUse(config, 'ottla.partitions.per.broker.max', partitions),
    limitUse(config, 'ottla.producer.ids.max', producers, producers),
    limitUse(config, 'ottla.producer.ids.per.partition.max', mostProducers, mostProducers),
    ...(keys === undefined ? [] : [keys]),
  ]
}

function ofMetadata({ clock, config, metadata }: BrokerContext): LimitUse[] {
  const image = metadata.current
  const tokens = [...image.delegationTokens.values()]
  const expired = tokens.filter(({ expirationTimestamp }) => expirationTimestamp < clock.now())
  const subscriptions = image.clientMetricsConfigs.size
  return [
    limitUse(config, 'ottla.acls.max', image.acls.size),
    limitUse(config, 'ottla.quotas.max', image.clientQuotas.size),
    limitUse(config, 'ottla.mirrors.max', image.mirrors.size),
    limitUse(config, 'ottla.delegation.tokens.max', tokens.length, expired.length),
    { key: 'SCRAM credentials', used: image.scramCredentials.size, max: MAX_SCRAM_CREDENTIALS },
    { key: 'groups with configs', used: image.groupConfigs.size, max: MAX_GROUPS_WITH_CONFIGS },
    { key: 'subscriptions to client metrics', used: subscriptions, max: MAX_CLIENT_METRICS },
  ]
}
