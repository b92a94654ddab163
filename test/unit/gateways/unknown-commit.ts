import { expect } from 'vitest'
import { TransactionalProducer } from '../../../src/client/transactional-producer.ts'
import type { EmbeddedBroker } from '../../../src/embed/contract/contract.ts'
import { clusterClient } from '../../cluster-client.ts'

/** Runs a call whose commit is stored. The response is lost, and the retry finds itself fenced. */
export async function withUnknownCommit<Result>(
  { faults, bootstrapServers }: Pick<EmbeddedBroker, 'faults' | 'bootstrapServers'>,
  transactionalId: string,
  call: () => Promise<Result>,
): Promise<Result> {
  const client = await clusterClient(bootstrapServers)
  faults.add({ api: 'EndTxn', times: 1, action: { drop: 'after' } })
  const retry = faults.add({ api: 'EndTxn', times: 1, action: { hang: true } })
  const fence = async () => {
    await expect.poll(() => retry.fired).toBe(1)
    await new TransactionalProducer(client, { transactionalId }).init()
    faults.clear()
  }
  const [result] = await Promise.all([call(), fence()]).finally(() => client.close())
  return result
}
