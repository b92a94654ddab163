import { prepareLinearPatterns } from '../base/linear-pattern.ts'
import type { StartMirroring } from '../broker/mirror/mirrors.ts'
import { KafkaClient } from '../client/kafka-client.ts'
import { RunningMirrors } from '../mirror/running-mirrors.ts'
import { nodeClientOptions } from './node-client.ts'

/** Starts the mirrors of a broker, with a client of its cluster that may do everything. */
export const startBesideBroker: StartMirroring = async (host) => {
  const { env, config, clock, connect, metadata, brokerId } = host
  const incarnationId = () => metadata.current.brokers.get(brokerId)?.incarnationId
  const options = await nodeClientOptions({ env, config, clock, connect, incarnationId })
  await prepareLinearPatterns()
  const settings = { ...options.settings, clientId: 'ottla-mirror' }
  return new RunningMirrors(host, new KafkaClient({ ...options, settings }))
}
