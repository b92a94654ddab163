import { BrokerConfig } from '../config/broker-config.ts'
import { hasRole } from '../config/node-roles.ts'
import type { Network } from '../env/env.ts'
import { reservedPorts } from '../env/free-ports.ts'

/**
 * Tells the console of each node the ports of the others, so that its page can link to them when
 * the node is gone. Free ports are chosen here, and so stay the same after a node's restart.
 */
export async function withConsolePeers(
  configs: readonly BrokerConfig[],
  network: Network,
  host: string,
): Promise<BrokerConfig[]> {
  const given = configs.map((it) => (hasRole(it, 'broker') ? it.get('ottla.console.port') : null))
  const free = await reservedPorts(network, host, given.filter((port) => port === 0).length)
  const ports = given.map((port) => (port === 0 ? free.pop() : port))
  return configs.map((config, index) => {
    const own = ports[index]
    if (!own) return config
    const source = config.sourceOf('ottla.console.port')
    const others = ports.filter((port) => port && port !== own)
    return new BrokerConfig(
      [{ key: 'ottla.console.peer.ports', value: others.join(), source }],
      [...config.settings, ...config.notices.unknown],
      [{ key: 'ottla.console.port', value: String(own), source }],
    )
  })
}
