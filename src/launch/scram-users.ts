import { KafkaClient } from '../client/kafka-client.ts'
import { alterScramUser } from '../client/users.ts'
import { NotYet, until } from '../env/until.ts'
import { SCRAM_CODES } from '../security/sasl/scram.ts'
import type { ScramUser } from './cluster-spec.ts'
import { CLIENT_TIMEOUT_MS, type LocalNode, nodeClientOptions } from './node-client.ts'

/** Stores the passwords of users in the cluster of a node. Resolves when that node knows them. */
export async function storeScramUsers(node: LocalNode, users: readonly ScramUser[]): Promise<void> {
  const client = new KafkaClient(await nodeClientOptions(node))
  const nodeId = node.config.get('node.id')
  const knowsAll = async () => {
    const request = { users: null }
    const { results } = await client.sendToBroker(nodeId, 'DescribeUserScramCredentials', request)
    const known = results.flatMap(({ user, credentialInfos }) =>
      credentialInfos.map(({ mechanism }) => `${mechanism} ${user}`),
    )
    const lacking = users.find((it) => !known.includes(`${SCRAM_CODES[it.mechanism]} ${it.name}`))
    return lacking && new NotYet(`node ${nodeId} lacks the user ${lacking.name}`)
  }
  try {
    for (const user of users) await alterScramUser(client, user.name, { set: [user] })
    await until(node.clock, CLIENT_TIMEOUT_MS, knowsAll)
  } finally {
    client.close()
  }
}
