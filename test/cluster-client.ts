import { clientSettings } from '../src/client/client-settings.ts'
import { KafkaClient } from '../src/client/kafka-client.ts'
import type { Clock } from '../src/env/env.ts'
import { NodeClock } from '../src/env/node/clock.ts'
import { readConfigFile } from '../src/env/node/disk/config-file.ts'
import { nodeHttp } from '../src/env/node/http/http.ts'
import { NodeNetwork } from '../src/env/node/net/network.ts'
import { NodeRandom } from '../src/env/node/random.ts'
import { quietLogger } from '../src/env/quiet-logger.ts'

/** Returns a client of the brokers at these addresses, for the caller to close. */
export async function clusterClient(
  servers: string,
  {
    clock = new NodeClock(),
    timeoutMs = 5_000,
    login = {},
    clientId = 'test',
  }: { clock?: Clock; timeoutMs?: number; login?: Record<string, string>; clientId?: string } = {},
): Promise<KafkaClient> {
  const properties = new Map([['bootstrap.servers', servers], ...Object.entries(login)])
  const options = { clientId, softwareVersion: '1', timeoutMs }
  const network = new NodeNetwork({ logger: quietLogger })
  return new KafkaClient({
    world: { clock, http: nodeHttp, network, random: new NodeRandom() },
    settings: await clientSettings(properties, readConfigFile, options),
  })
}
