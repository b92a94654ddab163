import type { Header, Message } from '../../model/sessions.ts'
import { headersIn, textHeader } from './properties.ts'

/** IoT Hub's limit for the body and the properties together. */
export const MAX_MESSAGE_BYTES = 256 * 1024

/** Headers that no device may set: back ends rely on them, and the broker obeys `ottla-` ones. */
const RESERVED =
  /^(iothub-(connection-|enqueuedtime$|message-source$)|dt-dataschema$|ottla-|mqtt\.)/i
const SAME_FOR_ALL = [
  textHeader('iothub-connection-auth-method', '{"scope":"device","type":"sas","issuer":"iothub"}'),
  textHeader('iothub-message-source', 'Telemetry'),
]
const RETAINED = textHeader('mqtt-retain', 'true')

/** Makes records of the messages of one device. */
export class Telemetry {
  readonly #kafkaTopic: string
  readonly #key: Buffer
  readonly #stamps: readonly Header[]

  constructor(kafkaTopic: string, deviceId: string, generationId: string, modelId: string) {
    this.#kafkaTopic = kafkaTopic
    this.#key = Buffer.from(deviceId)
    this.#stamps = [
      { key: 'iothub-connection-device-id', value: this.#key },
      textHeader('iothub-connection-auth-generation-id', generationId),
      ...SAME_FOR_ALL,
      ...(modelId === '' ? [] : [textHeader('dt-dataschema', modelId)]),
    ]
  }

  /**
   * Adds the shape of its record to a message, or returns undefined if it is too large. As in IoT
   * Hub, nothing is retained, but the RETAIN flag becomes a header.
   */
  shaped(message: Message, bag: string, more: Header): Message | undefined {
    const { topic, payload, qos, retain, contentType, userProperties = [] } = message
    const given = [
      ...headersIn(bag),
      ...(contentType === undefined ? [] : [textHeader('content-type', contentType)]),
      ...userProperties.map(([name, value]) => textHeader(name, value)),
    ]
    const sizeBytes = given.reduce(
      (sum, { key, value }) => sum + key.length + (value?.length ?? 0),
      payload.length,
    )
    if (sizeBytes > MAX_MESSAGE_BYTES) return undefined
    const headers = given.filter(({ key }) => !RESERVED.test(key))
    if (retain) headers.push(RETAINED)
    headers.push(more, ...this.#stamps)
    const record = { kafkaTopic: this.#kafkaTopic, key: this.#key, headers }
    return { topic, payload, qos, retain: false, record }
  }
}
