import { ErrorCode, ZERO_UUID } from '#protocol'
import type { Handler } from '../request-context.ts'
import { telemetryClient } from '../telemetry-client.ts'

/** The codecs that clients may use for metrics, in order of preference: zstd, lz4, gzip, snappy. */
const ACCEPTED_COMPRESSION_TYPES = [4, 3, 1, 2]

// GetTelemetrySubscriptions v0
// Returns which metrics a client should push, and how often (KIP-714). The first request also
// assigns the client instance id.
export const getTelemetrySubscriptions: Handler<'GetTelemetrySubscriptions'> = async (
  context,
  request,
) => {
  const { config, telemetry } = context.broker
  const clientInstanceId =
    request.clientInstanceId === ZERO_UUID
      ? telemetry.newClientInstanceId()
      : request.clientInstanceId
  const subscription = await telemetry.subscriptionOf(telemetryClient(context, clientInstanceId))
  return {
    throttleTimeMs: 0,
    errorCode: ErrorCode.NONE,
    clientInstanceId,
    subscriptionId: subscription.id,
    acceptedCompressionTypes: ACCEPTED_COMPRESSION_TYPES,
    pushIntervalMs: subscription.intervalMs,
    telemetryMaxBytes: config.get('telemetry.max.bytes'),
    deltaTemporality: false,
    requestedMetrics: subscription.metrics,
  }
}
