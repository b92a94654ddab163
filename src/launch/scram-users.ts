import { version } from '../base/version.ts'
import { type ClientProperties, clientSettings } from '../client/client-settings.ts'
import type { ClientWorld } from '../client/dial.ts'
import { KafkaClient } from '../client/kafka-client.ts'
import { alterScramUser, type ScramPassword } from '../client/users.ts'
import { readConfigFile } from '../env/node/config-file.ts'
import { pause } from '../env/pause.ts'
import { SCRAM_CODES } from '../security/sasl/scram.ts'
import { CLIENT_TIMEOUT_MS } from './node-client.ts'

const POLL_MS = 10

/** Stores the passwords of users in a cluster. Resolves when each broker knows them. */
export async function storeScramUsers(
  world: ClientWorld,
  properties: ClientProperties,
  users: readonly (ScramPassword & { readonly name: string })[],
): Promise<void> {
  const defaults = { clientId: '', softwareVersion: version, timeoutMs: CLIENT_TIMEOUT_MS }
  const settings = await clientSettings(properties, readConfigFile, defaults)
  const client = new KafkaClient({ world, settings })
  const knowsAll = async (nodeId: number) => {
    const request = { users: null }
    const { results } = await client.sendToBroker(nodeId, 'DescribeUserScramCredentials', request)
    const known = results.flatMap(({ user, credentialInfos }) =>
      credentialInfos.map(({ mechanism }) => `${mechanism} ${user}`),
    )
    return users.every(({ name, mechanism }) => known.includes(`${SCRAM_CODES[mechanism]} ${name}`))
  }
  try {
    for (const user of users) await alterScramUser(client, user.name, { set: [user] })
    const deadlineMs = world.clock.monotonicMs() + CLIENT_TIMEOUT_MS
    for (const { id } of await client.nodes()) {
      while (!(await knowsAll(id))) {
        if (world.clock.monotonicMs() > deadlineMs) throw new Error(`node ${id} lacks a new user`)
        await pause(world.clock, POLL_MS)
      }
    }
  } finally {
    client.close()
  }
}
