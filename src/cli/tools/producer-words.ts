import type { ProducerOptions } from '../../client/producer.ts'
import { UsageError } from '../usage-error.ts'

const CODECS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const

export function codecOf(text = 'none'): ProducerOptions['codec'] {
  const codec = CODECS.find((each) => each === text)
  if (codec === undefined)
    throw new UsageError(`unknown codec "${text}"; use one of ${CODECS.join(', ')}`)
  return codec
}

export function acksOf(text = '-1'): ProducerOptions['acks'] {
  if (text === 'all' || text === '-1') return -1
  if (text === '1') return 1
  if (text === '0') return 0
  throw new UsageError(`acks must be all, 1 or 0, not "${text}"`)
}
