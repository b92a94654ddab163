import { kafkaVersion } from '../runner/toolchains.ts'
import { startRealKafka } from '../servers/real-kafka.ts'
import type { Server, Settings } from '../servers/server.ts'
import { CaptureProxy } from './capture-proxy.ts'
import { type Driver, everyVersion, stockClients } from './drivers.ts'
import { GoldenSamples } from './golden-samples.ts'
import { oldClients } from './old-drivers.ts'
import { oldKafkaVersion, startOldKafka } from './old-kafka.ts'
import { StoredSamples } from './stored-samples.ts'

// Captures the traffic between real clients and a real Apache Kafka, and writes it to
// test/golden/wire. See README.md.

const settings: Settings = {
  'group.initial.rebalance.delay.ms': '0',
  'offsets.topic.num.partitions': '2',
  'offsets.topic.replication.factor': '1',
  'transaction.state.log.num.partitions': '1',
  'transaction.state.log.replication.factor': '1',
  'transaction.state.log.min.isr': '1',
  // Enables requests about delegation tokens and ACLs.
  'delegation.token.secret.key': 'capture',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
}

async function captureFrom(
  broker: string,
  start: (settings: Settings) => Promise<Server>,
  drivers: readonly Driver[],
): Promise<void> {
  let client: Driver | undefined
  const proxy = new CaptureProxy((exchange) => {
    if (client === undefined) return
    samples.offer(exchange, { client: client.name, broker, stock: client !== everyVersion })
  })
  const port = await proxy.listen()
  const server = await start({
    ...settings,
    'advertised.listeners': `PLAINTEXT://127.0.0.1:${port}`,
  })
  try {
    proxy.forwardTo(Number(server.address.split(':')[1]))
    for (const driver of drivers) {
      client = driver
      console.log(`${driver.name} on ${broker}`)
      await driver.run(`127.0.0.1:${port}`)
    }
    await server.stop()
    if (server.dataDirectory !== undefined) stored.collect(server.dataDirectory, broker)
  } finally {
    await proxy.close()
    await server.dispose()
  }
}

const samples = new GoldenSamples()
const stored = new StoredSamples()
const newKafka = `Apache Kafka ${kafkaVersion}`
const only = process.argv.slice(2)
if (only.length === 0) {
  await captureFrom(`Apache Kafka ${oldKafkaVersion}`, startOldKafka, [everyVersion, ...oldClients])
  await captureFrom(newKafka, startRealKafka, [everyVersion, ...stockClients()])
  stored.write()
} else {
  await captureFrom(newKafka, startRealKafka, [everyVersion])
  stored.addMissing()
}
for (const [name, count] of samples.write(only)) console.log(`${name}: ${count} samples`)
