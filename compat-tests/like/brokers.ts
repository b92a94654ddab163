import { BrokerConnection } from '../../src/client/broker-connection.ts'
import { clientSettings } from '../../src/client/client-settings.ts'
import type { Release } from '../../src/config/like/releases.ts'
import { NodeClock } from '../../src/env/node/clock.ts'
import { NodeNetwork } from '../../src/env/node/net/network.ts'
import { NodeRandom } from '../../src/env/node/random.ts'
import { quietLogger } from '../../src/env/quiet-logger.ts'
import { startRealKafka } from '../servers/real-kafka.ts'
import type { Server, Settings } from '../servers/server.ts'
import { VERSIONS } from './versions.ts'

/** What both brokers are given. The facts hold defaults, which these values do not hide. */
export const SETTINGS: Settings = {
  'group.initial.rebalance.delay.ms': '0',
  'offsets.topic.num.partitions': '1',
  'offsets.topic.replication.factor': '1',
  'transaction.state.log.num.partitions': '1',
}

export function startRelease(release: Release): Promise<Server> {
  return startRealKafka(SETTINGS, undefined, VERSIONS[release])
}

const world = {
  clock: new NodeClock(),
  random: new NodeRandom(),
  network: new NodeNetwork({ logger: quietLogger }),
}

export async function connect(address: string): Promise<BrokerConnection> {
  const [host = '', port] = address.split(':')
  const properties = new Map([
    ['bootstrap.servers', address],
    ['request.timeout.ms', '30000'],
  ])
  const defaults = { clientId: 'like', softwareVersion: '1', timeoutMs: 60_000 }
  const settings = await clientSettings(properties, () => Buffer.alloc(0), defaults)
  return BrokerConnection.open(world, { host, port: Number(port) }, settings)
}
