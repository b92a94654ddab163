import { describe, expect, it } from 'vitest'
import { ErrorCode, ZERO_UUID } from '#protocol'
import { getTelemetrySubscriptions } from '../../../../src/broker/api/handlers/get-telemetry-subscriptions.ts'
import { pushTelemetry } from '../../../../src/broker/api/handlers/push-telemetry.ts'
import { ConfigResourceType } from '../../../../src/broker/metadata/metadata-image.ts'
import { clientFamilies } from '../../../../src/broker/metrics/scrape.ts'
import { ClientTelemetry } from '../../../../src/broker/telemetry/client-telemetry.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { setConfigs, startNode } from '../controller/fixtures.ts'
import { callOn } from './admin-fixtures.ts'
import { client } from './handler-client.ts'

/**
 * Pushed by a producer of the Java client 4.3.1 that was asked for
 * org.apache.kafka.producer.connection, compressed with zstd.
 */
const metricsOfJava = Buffer.from(
  [
    '28b52ffd0058a40600b40a0a5e0a00125a12580a336f72672e6170616368652e6b61666b612e70726f647563',
    '65722e636f6e6e656374696f6e2e63726561746f74616c3a210a1b110015bfd3e926f2181980f12335ea26f2',
    '18210040100218010a500a00124c124a0a32726174652a140a1219c0d57d39c0f90dbf1e71b03f0a480a0012',
    '4412420a2a6f756e7480ae253a0a4d0a00124912470a2f6c6f7365000a5b0a00125712550a30404e91c0f034',
    '3a00100218010f00801318b3b43600982e050a1cdbc8261e8e0c0138d2444bace2c32caeef31981a0ef3b02d',
    '7b010000',
  ].join(''),
  'hex',
)

describe('client telemetry', () => {
  it('assigns an id and a subscription to a new client, and exports its metrics', async () => {
    const node = await startNode()
    await setConfigs(node, ConfigResourceType.CLIENT_METRICS, 'all', { metrics: '*' })
    const context = callOn(node, 0)
    const { clock, config, store } = node
    const telemetry = new ClientTelemetry(clock, new SeededRandom(1), config, store)
    const broker = { ...context.broker, telemetry }
    const subscribe = client('GetTelemetrySubscriptions', getTelemetrySubscriptions)
    const subscription = await subscribe({ ...context, broker }, { clientInstanceId: ZERO_UUID })
    expect(subscription).toMatchObject({
      errorCode: ErrorCode.NONE,
      requestedMetrics: ['*'],
      pushIntervalMs: 300_000,
      telemetryMaxBytes: 1_048_576,
    })
    const { clientInstanceId, subscriptionId } = subscription
    expect(clientInstanceId).not.toBe(ZERO_UUID)

    const push = async () => {
      const request = {
        clientInstanceId,
        subscriptionId,
        terminating: false,
        compressionType: 4,
        metrics: metricsOfJava,
      }
      const response = await client('PushTelemetry', pushTelemetry)({ ...context, broker }, request)
      return response.errorCode
    }
    expect(await push()).toBe(ErrorCode.NONE)
    expect(await push()).toBe(ErrorCode.THROTTLING_QUOTA_EXCEEDED)
    const labels = { client_id: 'test', client_instance_id: clientInstanceId }
    expect(clientFamilies(broker)).toContainEqual({
      name: 'kafka_client_producer_connection_creation_total',
      type: 'counter',
      help: 'Pushed by clients.',
      samples: [expect.objectContaining({ value: expect.any(Number), labels })],
    })
  })
})
