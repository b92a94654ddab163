// Runs an unmodified Kafka module of Testcontainers for Node with the name of our image: it starts a broker, writes a record and
// reads it. Plain JavaScript, because several versions of the modules are installed outside the repository, without types to
// check against.
import { equal } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import kafkajs from 'kafkajs'

const require = createRequire(join(process.env.CLIENT_MODULES, 'index.js'))
const [name, image, mode] = process.argv.slice(2)
const { KafkaContainer, RedpandaContainer } = require(name)
const { Kafka, logLevel } = kafkajs

const user = { name: 'ann', password: 'secret' }
const SECURE_PORT = 9096
const store = (file) => ({
  content: readFileSync(join(process.env.STORES, file)),
  passphrase: 'changeit',
})
const modes = {
  redpanda: () => new RedpandaContainer(image),
  plain: () => new KafkaContainer(image),
  kraft: () => new KafkaContainer(image).withKraft(),
  sasl: () =>
    new KafkaContainer(image).withSaslSslListener({
      port: SECURE_PORT,
      sasl: { mechanism: 'SCRAM-SHA-512', user },
      keystore: store('server.keystore.pfx'),
      truststore: store('server.truststore.pfx'),
    }),
}

const container = await modes[mode]().start()
const port = { redpanda: 9092, sasl: SECURE_PORT }[mode] ?? 9093
const kafka = new Kafka({
  brokers: [`${container.getHost()}:${container.getMappedPort(port)}`],
  logLevel: logLevel.ERROR,
  // Version 12 does not wait until the broker is ready.
  retry: { initialRetryTime: 50, retries: 12 },
  ...(mode === 'sasl' && {
    ssl: { ca: readFileSync(join(process.env.STORES, 'ca.pem')) },
    sasl: { mechanism: 'scram-sha-512', username: user.name, password: user.password },
  }),
})

const producer = kafka.producer()
await producer.connect()
await producer.send({ topic: 'orders', messages: [{ value: 'hello' }] })
const consumer = kafka.consumer({ groupId: 'billing' })
await consumer.connect()
await consumer.subscribe({ topic: 'orders', fromBeginning: true })
const value = await new Promise((resolve) => {
  consumer.run({ eachMessage: async ({ message }) => resolve(String(message.value)) })
})
equal(value, 'hello')
await consumer.disconnect()
await producer.disconnect()
if (mode === 'redpanda') {
  const topics = await (await fetch(`${container.getRestProxyAddress()}/topics`)).json()
  equal(topics.join(), 'orders')
}
await container.stop()
