import { ErrorCode } from '#protocol'
import {
  MIN_ITERATIONS,
  mechanismOf,
  newSalt,
  SCRAM_CODES,
  type ScramMechanism,
  saltedPassword,
} from '../security/sasl/scram.ts'
import { throwIfError } from './broker-error.ts'
import type { KafkaClient } from './kafka-client.ts'

export interface ScramUser {
  readonly name: string
  readonly credentials: readonly {
    readonly mechanism: ScramMechanism
    readonly iterations: number
  }[]
}

/** Returns these users, or all, sorted by name. Users without credentials are omitted. */
export async function scramUsers(
  client: KafkaClient,
  names?: readonly string[],
): Promise<ScramUser[]> {
  const request = { users: names?.map((name) => ({ name })) ?? null }
  return client.withRetries(async () => {
    const response = await client.send('DescribeUserScramCredentials', request)
    throwIfError(response)
    const found = response.results.filter(
      ({ errorCode }) => errorCode !== ErrorCode.RESOURCE_NOT_FOUND,
    )
    for (const result of found) throwIfError(result)
    return found
      .map(({ user, credentialInfos }) => ({
        name: user,
        credentials: credentialInfos.flatMap(({ mechanism, iterations }) => {
          const known = mechanismOf(mechanism)
          return known === undefined ? [] : [{ mechanism: known, iterations }]
        }),
      }))
      .sort((left, right) => (left.name < right.name ? -1 : 1))
  })
}

export interface ScramPassword {
  readonly mechanism: ScramMechanism
  readonly password: string
  readonly iterations?: number | undefined
}

/**
 * Sets and removes credentials of one user, all of them or none. Only salted passwords leave this
 * process.
 */
export async function alterScramUser(
  client: KafkaClient,
  name: string,
  changes: {
    readonly set?: readonly ScramPassword[]
    readonly remove?: readonly ScramMechanism[]
  },
): Promise<void> {
  const upsertions = (changes.set ?? []).map(
    ({ mechanism, password, iterations = MIN_ITERATIONS }) => {
      const salt = newSalt(client.world.random)
      return {
        name,
        mechanism: SCRAM_CODES[mechanism],
        iterations,
        salt,
        saltedPassword: saltedPassword(mechanism, password, salt, iterations),
      }
    },
  )
  const deletions = (changes.remove ?? []).map((mechanism) => ({
    name,
    mechanism: SCRAM_CODES[mechanism],
  }))
  await client.withRetries(async () => {
    const { results } = await client.send('AlterUserScramCredentials', { deletions, upsertions })
    for (const result of results) throwIfError(result)
  })
}
