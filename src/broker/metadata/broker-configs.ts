import type { BrokerConfig } from '../../config/broker-config.ts'
import type { Logger } from '../../env/env.ts'
import type { ClusterImage, MetadataView } from './image.ts'

interface ConfiguredBroker {
  readonly brokerId: number
  readonly logger: Logger
}

/**
 * Applies the dynamic broker configs of the metadata log to this broker, once they are known and
 * after each change.
 */
export function followBrokerConfigs(
  view: MetadataView,
  config: BrokerConfig,
  broker: ConfiguredBroker,
): void {
  view.subscribe((image, { brokerConfigsChanged }) => {
    if (brokerConfigsChanged) applyBrokerConfigs(image, config, broker)
  })
}

/**
 * Applies an image's dynamic broker configs. Values that this version refuses, for instance because
 * a newer one wrote them, are skipped with a warning.
 */
export function applyBrokerConfigs(
  { brokerConfigs }: Pick<ClusterImage, 'brokerConfigs'>,
  config: BrokerConfig,
  { brokerId, logger }: ConfiguredBroker,
): void {
  const refused = [
    ...config.setDynamic('cluster', brokerConfigs.get('') ?? new Map()),
    ...config.setDynamic('broker', brokerConfigs.get(String(brokerId)) ?? new Map()),
  ]
  for (const { key, reason } of refused) logger.warn({ key, reason }, 'dynamic config ignored')
}
