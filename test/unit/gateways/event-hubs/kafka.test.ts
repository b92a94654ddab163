import { Kafka, type KafkaConfig, logLevel, Partitioners } from 'kafkajs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { listenersOf, moveListener } from '../../../../src/config/listeners.ts'
import type { EmbeddedKafka, StartBrokerOptions } from '../../../../src/embed/contract/contract.ts'
import { startBroker, startCluster } from '../../../../src/embed/index.ts'
import { checkPorts } from '../../../../src/launch/check-ports.ts'
import { HOST } from '../../../host.ts'
import { freePort } from '../../../start-node.ts'

const ANN = { username: 'ann', password: 'c2VjcmV0+/==' }

async function started(options: StartBrokerOptions = {}) {
  const properties = { 'connection.failed.authentication.delay.ms': 0, ...options.properties }
  const broker = await startBroker({ host: HOST, eventHubs: true, ...options, properties })
  onTestFinished(() => broker.close())
  return broker
}

function clientOf(broker: EmbeddedKafka, sasl: Partial<KafkaConfig['sasl']> = {}) {
  const login = { username: '$ConnectionString', password: broker.eventHubsConnectionString }
  return new Kafka({
    brokers: [broker.eventHubsBootstrapServers!],
    sasl: { mechanism: 'plain', ...login, ...sasl },
    ssl: broker.ca === undefined ? false : { ca: broker.ca },
    logLevel: logLevel.NOTHING,
    retry: { retries: 0 },
  })
}

async function send(kafka: Kafka, messages = [{ value: 'hello', partition: 0 }]) {
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  try {
    await producer.connect()
    await producer.send({ topic: 'hub', messages })
  } finally {
    await producer.disconnect()
  }
}

describe('the Kafka endpoint of Event Hubs', () => {
  it('serves a producer, and a consumer in the group $Default', async () => {
    const broker = await started({ topics: ['hub'] })
    expect(broker.eventHubsConnectionString).toBe(
      `Endpoint=sb://${broker.eventHubsBootstrapServers}/;SharedAccessKeyName=RootManageSharedAccessKey;SharedAccessKey=SAS_KEY_VALUE;UseDevelopmentEmulator=true;`,
    )
    await send(clientOf(broker))
    const consumer = clientOf(broker).consumer({ groupId: '$Default', maxWaitTimeInMs: 50 })
    onTestFinished(() => consumer.disconnect())
    await consumer.subscribe({ topic: 'hub', fromBeginning: true })
    const values: string[] = []
    await consumer.run({ eachMessage: async ({ message }) => void values.push(`${message.value}`) })
    await broker.caughtUp('$Default')
    expect(values).toEqual(['hello'])
  })

  it('takes the connection strings of the emulator, and says what is wrong with others', async () => {
    const broker = await started({ topics: ['hub'] })
    const key = 'SharedAccessKeyName=RootManageSharedAccessKey;SharedAccessKey=SAS_KEY_VALUE'
    const login = (password: string) => send(clientOf(broker, { password }))
    await login(`Endpoint=sb://localhost;${key};UseDevelopmentEmulator=true;`)
    await login(`${key.replace(';', '; ')};endpoint=sb://hubs/;EntityPath=hub`)
    await expect(login(`Endpoint=sb://localhost;${key}S`)).rejects.toThrow('Invalid SharedAccess')
    await expect(login('SAS_KEY_VALUE')).rejects.toThrow('must be a connection string')
    await expect(send(clientOf(broker, { username: 'ConnectionString' }))).rejects.toThrow(
      'the username must be the text $ConnectionString',
    )
    expect(await broker.records('hub')).toHaveLength(2)
  })

  it('has the TLS, the users and the ACLs of its listener', { tags: 'system' }, async () => {
    const bob = { username: 'bob', password: 'other' }
    const broker = await started({
      topics: ['hub'],
      tls: true,
      users: [ANN, bob],
      properties: {
        'sasl.enabled.mechanisms': 'SCRAM-SHA-256',
        'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'super.users': 'User:ann',
      },
    })
    const login = (name: string, key: string) => {
      const password = `Endpoint=sb://hubs/;SharedAccessKeyName=${name};SharedAccessKey=${key}`
      return send(clientOf(broker, { password }))
    }
    await send(clientOf(broker))
    await send(clientOf(broker, { mechanism: 'scram-sha-256', ...ANN }))
    await expect(login('bob', 'other')).rejects.toThrow('Not authorized')
    await expect(login('ann', 'other')).rejects.toThrow('Invalid SharedAccess')
    await expect(login('RootManageSharedAccessKey', 'SAS_KEY_VALUE')).rejects.toThrow('Invalid')
    expect(await broker.records('hub')).toHaveLength(2)
  })

  it('keeps its port over a restore', async () => {
    const broker = await started({ topics: ['hub'] })
    await broker.restore(broker.snapshot())
    await send(clientOf(broker))
    expect(await broker.records('hub')).toHaveLength(1)
  })

  it('leads clients to the endpoints of the other nodes', async () => {
    const topics = [{ name: 'hub', partitions: 2 }]
    const cluster = await startCluster({ host: HOST, brokers: 2, eventHubs: true, topics })
    onTestFinished(() => cluster.close())
    const messages = [0, 1].map((partition) => ({ value: 'hello', partition }))
    await send(clientOf(cluster), messages)
    expect(await cluster.records('hub')).toHaveLength(2)
  })
})

describe('the listener EVENTHUBS', () => {
  const configOf = (values: object) =>
    BrokerConfig.of({ 'ottla.eventhubs.port': '9093', ...values })

  it('has the address of the listener for users, which stays that', () => {
    const listeners = listenersOf(
      configOf({
        listeners: 'NODES://10.0.0.1:9091,SSL://10.0.0.2:9092',
        'advertised.listeners': 'NODES://inside:9091,SSL://outside:443',
        'inter.broker.listener.name': 'NODES',
      }),
    )
    expect(listeners.map(({ internal }) => internal)).toEqual([true, false, false])
    expect(listeners[2]).toMatchObject({
      host: '10.0.0.2',
      port: 9093,
      securityProtocol: 'SASL_SSL',
      advertised: { host: 'outside', port: 0 },
    })
  })

  it('names its key if the port is in use', async () => {
    const { port } = await started()
    const config = configOf({ listeners: `A://${HOST}:0`, 'ottla.eventhubs.port': String(port) })
    await expect(checkPorts(config)).rejects.toThrow(`ottla.eventhubs.port=${port} cannot be used`)
    const free = String(await freePort())
    const same = configOf({ listeners: `A://${HOST}:${free}`, 'ottla.eventhubs.port': free })
    await expect(checkPorts(same)).rejects.toThrow('the listener A has it')
  })

  it('is not in the way of --port', () => {
    const swapped = configOf({ 'ottla.eventhubs.port': '9092' })
    expect(moveListener(swapped, undefined, 1234)).toBe('PLAINTEXT://127.0.0.1:1234')
  })

  it.each([
    [{ 'ottla.eventhubs.listener': 'OTHER' }, 'is not a listener for clients'],
    [{ listeners: 'EVENTHUBS://:9092' }, 'which Event Hubs needs'],
    [{ listeners: 'SSL://:9092', 'ssl.client.auth': 'required' }, 'needs a listener with SASL'],
  ])('is refused with %j', (values, reason) => {
    expect(() => listenersOf(configOf(values))).toThrow(reason)
  })
})
