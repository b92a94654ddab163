import { deepEqual, equal, rejects } from 'node:assert/strict'
import { Kafka, logLevel } from 'kafkajs'
import { connectBroker } from 'ottla'
import { OttlaContainer } from 'ottla/testcontainers'
import { Network } from 'testcontainers'
import { root } from '../../test/repository/sources.ts'
import { THROUGH_GATEWAYS, throughGateways } from '../../test/through-gateways.ts'
import { check } from '../runner/check.ts'
import { run } from '../runner/command.ts'
import { read, registerSchema, writeAndRead } from './docker.ts'
import { image } from './images.ts'
import { nodeProgram } from './manual.ts'

/** Tests `OttlaContainer`, the package's own Testcontainers module. */
export async function ottlaContainer(): Promise<void> {
  await check('network', 'OttlaContainer works as docs/containers.md shows it', async () => {
    const parameters = ['--input-type=module', '--eval', nodeProgram()]
    const options = { folder: root, environment: { KAFKAJS_NO_PARTITIONER_WARNING: '1' } }
    equal((await run(process.execPath, parameters, options)).stdout.toString(), '1')
  })

  await check(
    'network',
    'OttlaContainer starts with its topics, users and schema registry',
    async () => {
      const ann = { username: 'ann', password: 'secret' }
      const topics = ['orders', { name: 'payments', partitions: 3 }]
      const options = { topics, users: [ann], schemaRegistry: true }
      const container = await new OttlaContainer(image, options).start()
      const { brokers } = container
      const sasl = { mechanism: 'plain' as const, ...ann }
      const admin = new Kafka({ brokers: [...brokers], sasl, logLevel: logLevel.NOTHING }).admin()
      try {
        await admin.connect()
        const metadata = await admin.fetchTopicMetadata()
        const sizes = metadata.topics.map(({ name, partitions }) => `${name} ${partitions.length}`)
        deepEqual(sizes.sort(), ['orders 1', 'payments 3'])
        await registerSchema(container.schemaRegistryUrl)
      } finally {
        // An open client would keep the suite from ending after a failure.
        await admin.disconnect()
        await container.stop()
      }
    },
  )

  await check('network', 'OttlaContainer hands out the endpoints of its gateways', async () => {
    const pubsub = { topics: ['orders'], subscriptions: [{ name: 'billing', topic: 'orders' }] }
    const options = { kinesis: { streams: ['orders'] }, pubsub, mqtt: true, eventHubs: true }
    const container = await new OttlaContainer(image, options).start()
    try {
      deepEqual(await throughGateways(container.env), THROUGH_GATEWAYS)
    } finally {
      await container.stop()
    }
  })

  await check('admin', 'connectBroker controls an OttlaContainer', async () => {
    const container = await new OttlaContainer(image, { adminPort: true }).start()
    try {
      const broker = await connectBroker({ adminUrl: container.adminUrl })
      deepEqual(broker.brokers, container.brokers)
      await writeAndRead(broker.bootstrapServers, 'orders')
      equal((await broker.waitForRecords('orders'))[0]?.offset, 0)
      await broker.reset()
      await rejects(broker.records('orders'), /there is no topic orders/)
    } finally {
      await container.stop()
    }
  })

  await check('network', 'the image refuses a gateway without users', async () => {
    const container = new OttlaContainer(image).withEnvironment({ OTTLA_WITH: 'kinesis' })
    await rejects(container.start(), /OTTLA_GATEWAYS_ALLOW_ANONYMOUS=true/)
  })

  await check('restart', 'OttlaContainer keeps address and records over a restart', async () => {
    const container = await new OttlaContainer(image).start()
    const { bootstrapServers } = container
    await writeAndRead(bootstrapServers)
    await container.restart()
    equal(`${container.getHost()}:${container.getMappedPort(9092)}`, bootstrapServers)
    await read(bootstrapServers, 'orders')
    await container.stop()
  })

  await check('network', 'one listener for the host, other containers and itself', async () => {
    const network = await new Network().start()
    const container = await new OttlaContainer(image)
      .withNetwork(network)
      .withNetworkAliases('kafka')
      .start()
    await writeAndRead(container.bootstrapServers, 'outside')
    await container.stop()
    await network.stop()
  })

  await check(
    'network',
    'OttlaContainer with chaos and a check stops with its findings',
    async () => {
      const options = { like: 'kafka-4.4', chaos: true, seed: 3, check: true } as const
      const container = await new OttlaContainer(image, options).start()
      // Its health check is no client.
      await container.exec(['healthcheck'])
      await rejects(container.stop(), /no-client[\s\S]*--seed 3/)
    },
  )

  await check('network', 'OttlaContainer reports why a broker did not start', async () => {
    const properties = { 'num.partitions': 'many' }
    await rejects(new OttlaContainer(image, { properties }).start(), /num\.partitions=many must be/)
  })
}
