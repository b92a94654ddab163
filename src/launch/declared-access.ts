import { MAX_CHANGES_PER_REQUEST } from '../broker/controller/limits.ts'
import { createAcls } from '../client/acls.ts'
import { KafkaClient } from '../client/kafka-client.ts'
import { alterQuota } from '../client/quotas.ts'
import { alterScramUser } from '../client/users.ts'
import { NotYet, until } from '../env/until.ts'
import { type Acl, aclKey } from '../security/acls/acl.ts'
import { SCRAM_CODES } from '../security/sasl/scram.ts'
import type { AccessRules, ScramUser } from './cluster-spec.ts'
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

/** Stores ACLs and quotas in the cluster of a node. Resolves when that node knows the ACLs. */
export async function storeRules(
  node: LocalNode,
  { acls, quotas }: AccessRules,
  known: () => Iterable<Acl>,
): Promise<void> {
  const client = new KafkaClient(await nodeClientOptions(node))
  const missing = () => {
    const stored = new Set([...known()].map(aclKey))
    return acls.filter((acl) => !stored.has(aclKey(acl)))
  }
  try {
    for (const { entity, key, value } of quotas) {
      const names = new Map(entity.map(({ type, name }) => [type, name]))
      await alterQuota(client, names, new Map([[key, value]]))
    }
    const wanted = missing()
    for (let at = 0; at < wanted.length; at += MAX_CHANGES_PER_REQUEST) {
      await createAcls(client, wanted.slice(at, at + MAX_CHANGES_PER_REQUEST))
    }
    const lacking = () => missing().length === 0 || new NotYet('the node lacks some of its ACLs')
    await until(node.clock, CLIENT_TIMEOUT_MS, lacking)
  } finally {
    client.close()
  }
}
