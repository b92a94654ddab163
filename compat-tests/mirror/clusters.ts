import { mkdtempSync, writeFileSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { selfSigned } from '../../src/security/self-signed.ts'
import { kafkaProcess, propertiesText } from '../servers/kafka-process.ts'
import { ottlaProcess, startOrCleanUp } from '../servers/ottla.ts'
import { freePort } from '../servers/readiness.ts'
import { type Settings, testSettings } from '../servers/server.ts'
import { kafkaStoreJars, tieringIn } from '../servers/tiered-kafka.ts'

const HOST = '127.0.0.1'
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'

/**
 * Starts a Kafka with tiered storage, and an Ottla. Each has a listener with SASL over TLS, where
 * ACLs apply, and one in plain text for the checks.
 */
export async function startClusters() {
  const folder = mkdtempSync(join(tmpdir(), 'kafka-mirror-'))
  const { privateKey, certificate } = selfSigned([HOST], Date.now())
  const file = (name: string, text: string) => {
    writeFileSync(join(folder, name), text)
    return join(folder, name)
  }
  const keyStore = file('server.pem', privateKey + certificate)
  const trustStore = file('ca.pem', certificate)
  const settingsOf = (port: number, securePort: number, more = ''): Settings => ({
    ...testSettings,
    listeners: `PLAINTEXT://${HOST}:${port},SASL_SSL://${HOST}:${securePort}${more}`,
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': keyStore,
    'sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.sasl_ssl.plain.sasl.jaas.config': `${PLAIN} user_shop="shop-secret" user_mirror="mirror-secret";`,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
    'transaction.state.log.num.partitions': '1',
  })
  const [kafkaPort, kafkaSecure, controller] = [
    await freePort(),
    await freePort(),
    await freePort(),
  ]
  const [ottlaPort, ottlaSecure] = [await freePort(), await freePort()]
  const kafka = kafkaProcess({
    port: kafkaPort,
    folder,
    clusterId: 'T3R0bGFDb21wYXRUZXN0cw',
    heap: '512M',
    moreJars: join(kafkaStoreJars(), '*'),
    properties: {
      ...settingsOf(kafkaPort, kafkaSecure, `,CONTROLLER://${HOST}:${controller}`),
      ...tiering(join(folder, 'remote')),
      'process.roles': 'broker,controller',
      'node.id': '1',
      'controller.quorum.voters': `1@${HOST}:${controller}`,
      'controller.listener.names': 'CONTROLLER',
      'listener.security.protocol.map':
        'PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT',
      'transaction.state.log.replication.factor': '1',
      'transaction.state.log.min.isr': '1',
      'log.cleaner.backoff.ms': '200',
      'log.cleaner.dedupe.buffer.size': '8388608',
      'log.dirs': join(folder, 'data'),
    },
  })
  const ottla = ottlaProcess(settingsOf(ottlaPort, ottlaSecure), ottlaPort)
  await Promise.all([startOrCleanUp(kafka), startOrCleanUp(ottla)])
  const name = await startName(kafkaSecure)
  return {
    kafka,
    ottla,
    /** From now on, the address in the properties of clients leads to Ottla. */
    moveName: () => name.moveTo(ottlaSecure),
    /** Returns the path of a file with the properties of a user. */
    propertiesOf: (user: 'shop' | 'mirror', password = `${user}-secret`) =>
      file(
        `${user}.properties`,
        propertiesText({
          'bootstrap.servers': `${HOST}:${user === 'shop' ? name.port : kafkaSecure}`,
          'security.protocol': 'SASL_SSL',
          'ssl.truststore.type': 'PEM',
          'ssl.truststore.location': trustStore,
          'sasl.mechanism': 'PLAIN',
          'sasl.jaas.config': `${PLAIN} username="${user}" password="${password}";`,
        }),
      ),
  }
}

function tiering(folder: string): Settings {
  return {
    ...tieringIn(folder),
    'remote.log.manager.task.interval.ms': '200',
    'log.retention.check.interval.ms': '200',
    'log.initial.task.delay.ms': '0',
  }
}

/** Stands for a name in the DNS, by which clients find their cluster. */
export async function startName(firstTarget: number) {
  let target = firstTarget
  const port = await freePort()
  const server = createServer((client) => {
    const broker = connect(target, HOST)
    client.pipe(broker).pipe(client)
    client.on('error', () => broker.destroy())
    broker.on('error', () => client.destroy())
  })
  await new Promise<void>((resolve) => server.listen(port, HOST, resolve))
  return {
    port,
    moveTo: (next: number) => {
      target = next
    },
  }
}
