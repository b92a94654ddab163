import type { ClientWorld } from '../client/dial.ts'
import { KafkaClient, type KafkaClientOptions } from '../client/kafka-client.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import type { Socket } from '../env/env.ts'
import { settingsOf } from './node-client.ts'

export interface NodesInProcess {
  readonly world: ClientWorld
  readonly config: BrokerConfig
  readonly clientId: string
  /** Connects in memory to the node with this id, or to any node. Throws `NetworkError`. */
  readonly connect: (nodeId: number | undefined) => Socket
}

/** A client that needs no listener and no login. It must be closed. */
export async function clientInProcess(nodes: NodesInProcess): Promise<KafkaClient> {
  return new KafkaClient(await optionsInProcess(nodes))
}

export async function optionsInProcess(nodes: NodesInProcess): Promise<KafkaClientOptions> {
  const { world, clientId, connect } = nodes
  return {
    world,
    settings: { ...(await settingsOf(new Map())), clientId },
    dial: async ({ id }) => ({ socket: connect(id), authenticate: undefined }),
  }
}
