import { ErrorCode } from '#protocol'
import { decompressionLimits } from '../decompression-limits.ts'
import type { Handler } from '../request-context.ts'
import { orKafkaError } from '../responses.ts'
import { telemetryClient } from '../telemetry-client.ts'

// PushTelemetry v0
// Receives the metrics that a client was asked for with GetTelemetrySubscriptions (KIP-714).
export const pushTelemetry: Handler<'PushTelemetry'> = async (context, request) => {
  const { config, telemetry } = context.broker
  const client = telemetryClient(context, request.clientInstanceId)
  const refused = await orKafkaError(telemetry.push(client, request, decompressionLimits(config)))
  return { throttleTimeMs: 0, errorCode: refused?.code ?? ErrorCode.NONE }
}
