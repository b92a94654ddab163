import type { BrokerConfig } from '../../../config/broker-config.ts'

/** The largest share of a volume that the default of `ottla.log.reserve.bytes` keeps free. */
const DEFAULT_MAX_SHARE = 0.1
/** The most that the default percentage reserves. A broker needs no more on a larger volume. */
const DEFAULT_PERCENT_MAX_BYTES = 4 * 1024 ** 3

/** Returns the free space that a log directory keeps for the broker itself. */
export function reserveBytesOf(config: BrokerConfig, totalBytes: number): number {
  const percentBytes = Math.min(
    (totalBytes * config.get('ottla.log.reserve.percent')) / 100,
    config.isSet('ottla.log.reserve.percent') ? totalBytes : DEFAULT_PERCENT_MAX_BYTES,
  )
  const maxShare = config.isSet('ottla.log.reserve.bytes') ? 1 : DEFAULT_MAX_SHARE
  const fixedBytes = Math.min(config.get('ottla.log.reserve.bytes'), totalBytes * maxShare)
  return Math.max(fixedBytes, percentBytes)
}
