import { afterAll, beforeAll, beforeEach } from 'vitest'
import { Producer } from '../../../../src/client/producer.ts'
import type { EmbeddedBroker } from '../../../../src/embed/contract/contract.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { clusterClient } from '../../../cluster-client.ts'
import { type LogLine, recordingLogger } from '../../recording-logger.ts'

/** The fields that tests look at one by one. */
interface Body {
  readonly id?: number
  readonly error_code?: number
  readonly message?: string
}

/** One registry for the tests of a file, which is empty at the start of each. */
export function registryOfFile() {
  const warnings: LogLine[] = []
  let broker: EmbeddedBroker
  beforeAll(async () => {
    broker = await startBroker({
      schemaRegistry: true,
      logger: recordingLogger(warnings, ['warn']),
    })
  })
  beforeEach(async () => {
    await broker.reset()
    // Ids that are known are not looked for in the topic.
    await send('GET', '/subjects')
  })
  afterAll(() => broker.close())

  /** Resolves to the body, or to the status if there is none. */
  async function send(method: string, path: string, content?: object): Promise<Body> {
    const body = content === undefined ? null : JSON.stringify(content)
    const response = await fetch(`${broker.schemaRegistryUrl}${path}`, { method, body })
    return JSON.parse((await response.text()) || `${response.status}`)
  }

  return {
    send,
    warnings,
    get: (path: string) => send('GET', path),
    register: (subject: string, schema: unknown, more: object = {}) =>
      send('POST', `/subjects/${subject}/versions`, { schema: JSON.stringify(schema), ...more }),
    bootstrapServers: () => broker.bootstrapServers,
    /** Writes versions into the topic, as another registry would have. */
    async inherit(versions: readonly { readonly subject: string; readonly version: number }[]) {
      await broker.createTopics(['_schemas'])
      const client = await clusterClient(broker.bootstrapServers)
      const producer = new Producer(client, {})
      const deliveries: Promise<unknown>[] = []
      for (const each of versions) {
        const key = { keytype: 'SCHEMA', subject: each.subject, version: each.version, magic: 1 }
        const bytes = {
          key: Buffer.from(JSON.stringify(key)),
          value: Buffer.from(JSON.stringify(each)),
        }
        const { delivery } = await producer.send({ topic: '_schemas', partition: 0, ...bytes })
        deliveries.push(delivery)
      }
      await Promise.all(deliveries)
      client.close()
    },
  }
}
