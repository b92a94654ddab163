import type { BrokerContext } from '../../broker/api/request-context.ts'
import type { Clock } from '../../env/env.ts'
import type { NodesInProcess } from '../../launch/client-in-process.ts'
import type { LocalNode } from '../../launch/node-client.ts'
import type { CompleteTopic } from '../options/topic-fields.ts'

/** The running broker or cluster that an init file fills. */
export interface Target {
  readonly broker: Pick<BrokerContext, 'config' | 'metadata' | 'logger'>
  /** The clock for the timestamps of records, which a test may have moved. */
  readonly clock: Pick<Clock, 'now'>
  /** How a client gets in without a login: through one node, or through all in this process. */
  readonly access: LocalNode | NodesInProcess
  readonly clientId: string
  /** Creates the topics that are missing. */
  createTopics(topics: readonly CompleteTopic[], warn: (text: string) => void): Promise<void>
}
