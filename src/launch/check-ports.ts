import { canonicalAddress } from '../base/ip-address.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import { acceptsUnknownHosts } from '../config/listeners.ts'
import { servedListeners } from '../config/node-roles.ts'
import type { EarlyPorts } from '../env/node/early-ports.ts'
import { TcpPort } from '../env/node/tcp-port.ts'

/**
 * Rejects with `NetworkError` if a listener cannot be opened. Otherwise that would only be noticed
 * after the logs are repaired, and the ready file of the broker that uses the port would be gone.
 */
export async function checkPorts(config: BrokerConfig, earlyPorts?: EarlyPorts): Promise<void> {
  const { ofController, ofClients } = servedListeners(config)
  for (const { host, port } of [...ofController, ...ofClients]) {
    const mayBeUnknown =
      host !== '' && canonicalAddress(host) === undefined && acceptsUnknownHosts(config)
    if (!mayBeUnknown && !earlyPorts?.has(host, port)) (await TcpPort.open(host, port)).close()
  }
}
