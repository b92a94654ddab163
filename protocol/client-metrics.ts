import $protobuf from 'protobufjs/minimal.js'
import { ottla } from './generated/proto/otlp.js'
import { ProtocolError } from './protocol-error.ts'

/**
 * Metrics pushed by a client (KIP-714). Any field may be absent; int64 values must be converted
 * with `toNumber`.
 */
export type ClientMetrics = ottla.otlp.MetricsData.$Shape
export type { ottla as otlpWire } from './generated/proto/otlp.js'

/** Throws `ProtocolError`. */
export function decodeClientMetrics(bytes: Buffer): ClientMetrics {
  try {
    return ottla.otlp.MetricsData.decode($protobuf.Reader.create(bytes))
  } catch (error) {
    throw new ProtocolError('client metrics are not valid protobuf', { cause: error })
  }
}
