/** Calls IoT Hub's HTTP routes on the MQTT port, for the commands of `ottla device`. */
import { NEEDS } from '../../../base/known-phrases.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { callGateway, GatewayRefusal } from '../../../embed/contract/gateway-call.ts'
import { DEVICE_ID_RULE, isDeviceId } from '../../../gateways/mqtt/iot-hub/devices/device-id.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { ToolFailure } from '../tool-failure.ts'
import { accessOf, failureOf, findService, type Wanted } from './find-service.ts'

export interface DeviceData {
  readonly deviceId: string
  readonly status: string
  readonly connectionState: string
  readonly connectionStateUpdatedTime: string
  readonly cloudToDeviceMessageCount: number
  readonly authentication: {
    readonly symmetricKey: Readonly<Record<'primaryKey' | 'secondaryKey', string | null>>
  }
}

export interface DeviceApi {
  readonly url: URL
  /** Resolves to the JSON of the answer. Rejects with `ToolFailure`. */
  call<Answer>(method: string, path: string, body?: object, timeoutMs?: number): Promise<Answer>
  /** Resolves to all devices, in the order of their ids. */
  all(): Promise<DeviceData[]>
}

export const gatewayOption: OptionTable = {
  gateway: { argument: 'URL', doc: 'the MQTT gateway (default: MQTT_URL, or that of the brokers)' },
}

const GATEWAY: Wanted = {
  name: 'mqtt',
  title: 'MQTT gateway',
  option: 'gateway',
  ifMissing:
    'devices need the MQTT gateway, which no broker runs; ottla serve --with mqtt starts it',
}
const PAGE_DEVICES = 1_000

/** Returns the id as a part of a path. Throws `UsageError`. */
export function inPath(deviceId = ''): string {
  if (isDeviceId(deviceId)) return encodeURIComponent(deviceId)
  throw new UsageError(`"${deviceId}" is not valid: ${DEVICE_ID_RULE}`)
}

export async function deviceApi(
  client: KafkaClient,
  options: ParsedOptions,
  context: ToolContext,
): Promise<DeviceApi> {
  const url = await findService(GATEWAY, client, options, context)
  const access = accessOf(client)
  const call = async <Answer>(method: string, path: string, body?: object, timeoutMs?: number) => {
    try {
      // The cast is safe, since the API defines the type of each answer.
      return (await callGateway(url, access, method, path, body, timeoutMs)) as Answer
    } catch (error) {
      // IoT Hub also answers 401 for a missing right, so such a message is kept.
      const namesRight = error instanceof GatewayRefusal && error.message.includes(NEEDS)
      throw namesRight ? new ToolFailure(error.message) : failureOf(error, GATEWAY, url)
    }
  }
  const all = async () => {
    const devices: DeviceData[] = []
    for (;;) {
      const after = encodeURIComponent(devices.at(-1)?.deviceId ?? '')
      const page = await call<DeviceData[]>('GET', `/devices?top=${PAGE_DEVICES}&after=${after}`)
      devices.push(...page)
      if (page.length < PAGE_DEVICES) return devices
    }
  }
  return { url: new URL(url), call, all }
}
