import type { BrokerConfig } from '../../config/broker-config.ts'
import type { DecompressionLimits } from '../../records/codecs/codec.ts'

export function decompressionLimits(config: BrokerConfig): DecompressionLimits {
  return {
    maxBytes: config.get('ottla.decompression.max.bytes'),
    maxRatio: config.get('ottla.decompression.max.ratio'),
  }
}
