import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { BrokerProcess } from './broker-process.ts'
import { kafkaProcess } from './kafka-process.ts'
import { startOrCleanUp } from './ottla.ts'
import { freePort } from './readiness.ts'
import type { Settings } from './server.ts'

type Listeners = Readonly<Record<'listeners' | 'advertised.listeners', string>>

/** Starts Apache Kafka, the reference, as a combined KRaft node. A function can add listeners. */
export async function startRealKafka(
  settings: Settings | ((usual: Listeners) => Settings) = {},
  moreJars?: string,
  version?: string,
): Promise<BrokerProcess> {
  const folder = mkdtempSync(join(tmpdir(), 'kafka-compat-'))
  const [port, controllerPort] = [await freePort(), await freePort()]
  const listeners = {
    listeners: `PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}`,
    'advertised.listeners': `PLAINTEXT://127.0.0.1:${port}`,
  }
  const server = kafkaProcess({
    port,
    folder,
    clusterId: 'T3R0bGFDb21wYXRUZXN0cw',
    heap: '1G',
    moreJars,
    version,
    properties: {
      'process.roles': 'broker,controller',
      'node.id': '1',
      'controller.quorum.voters': `1@127.0.0.1:${controllerPort}`,
      'controller.listener.names': 'CONTROLLER',
      ...listeners,
      'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
      'log.dirs': join(folder, 'data'),
      // After a kill, a broker can register again only when its previous session has expired.
      'broker.session.timeout.ms': '3000',
      'broker.heartbeat.interval.ms': '500',
      'transaction.state.log.num.partitions': '1',
      'transaction.state.log.replication.factor': '1',
      'transaction.state.log.min.isr': '1',
      'share.coordinator.state.topic.num.partitions': '1',
      'share.coordinator.state.topic.replication.factor': '1',
      'share.coordinator.state.topic.min.isr': '1',
      ...(typeof settings === 'function' ? settings(listeners) : settings),
    },
  })
  await startOrCleanUp(server)
  return server
}
