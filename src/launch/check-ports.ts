import { errorText } from '../base/error-text.ts'
import { canonicalAddress } from '../base/ip-address.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import { ConfigError } from '../config/config-error.ts'
import { acceptsUnknownHosts } from '../config/listeners.ts'
import { hasRole, servedListeners } from '../config/node-roles.ts'
import { type Network, NetworkError } from '../env/env.ts'
import { requireFreePorts } from '../env/free-ports.ts'
import type { EarlyPorts } from '../env/node/net/early-ports.ts'
import { TcpPort } from '../env/node/net/tcp-port.ts'
import { firstHost, listenerOf } from './access-rule.ts'
import { enabledServices } from './table.ts'

/**
 * Rejects with `NetworkError` if a listener cannot be opened. Otherwise that would only be noticed
 * after the logs are repaired, and the ready file of the broker that uses the port would be gone.
 */
export async function checkPorts(config: BrokerConfig, earlyPorts?: EarlyPorts): Promise<void> {
  const { ofController, ofClients } = servedListeners(config)
  const listeners = [...ofController, ...ofClients].flatMap((each) =>
    each.secondPort === undefined ? [each] : [each, { ...each, port: each.secondPort }],
  )
  for (const { name, host, port, lender } of listeners) {
    // Explain a clash of ports: the usual one of Event Hubs is often the controller's too.
    const first = listeners.find((each) => each.port === port && port !== 0)
    if (lender !== undefined && first !== undefined && first.name !== name) {
      throw eventHubsPortError(config, port, `the listener ${first.name} has it`)
    }
    const mayBeUnknown =
      host !== '' && canonicalAddress(host) === undefined && acceptsUnknownHosts(config)
    if (mayBeUnknown || earlyPorts?.has(host, port)) continue
    const opened = await TcpPort.open(host, port).catch((error: unknown) => {
      throw lender === undefined ? error : eventHubsPortError(config, port, errorText(error))
    })
    opened.close()
  }
}

/** Rejects with `ConfigError` if a service's port is in use, before any node of a cluster starts. */
export async function checkServicePorts(config: BrokerConfig, network: Network): Promise<void> {
  for (const { name, portKey } of hasRole(config, 'broker') ? enabledServices(config) : []) {
    const host = listenerOf(config, name)?.host ?? firstHost(config)
    const port = config.get(portKey) ?? 0
    await requireFreePorts(network, host, [port]).catch((error: unknown) => {
      if (!(error instanceof NetworkError)) throw error
      const reason = `cannot be used: ${error.message}`
      throw new ConfigError(portKey, String(port), reason, config.sourceOf(portKey))
    })
  }
}

function eventHubsPortError(config: BrokerConfig, port: number, reason: string): ConfigError {
  const isFirst = port === config.get('ottla.eventhubs.port')
  const key = isFirst ? 'ottla.eventhubs.port' : 'ottla.eventhubs.amqp.port'
  return new ConfigError(key, String(port), `cannot be used: ${reason}`, config.sourceOf(key))
}
