import { ErrorCode, KafkaError, type MetadataRecord, Phrase, phrased } from '#protocol'
import { printPrincipal, user } from '../../security/principal.ts'
import {
  credentialFrom,
  MAX_ITERATIONS,
  MIN_ITERATIONS,
  mechanismOf,
  SCRAM_CODES,
} from '../../security/sasl/scram.ts'
import { scramKey } from '../metadata/image.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import { type Decision, type Outcome, outcomeOf } from './decision.ts'
import { MAX_SCRAM_CREDENTIALS, requireFewChanges } from './limits.ts'

export interface ScramDeletion {
  readonly name: string
  readonly mechanism: number
}

export interface ScramUpsertion extends ScramDeletion {
  readonly iterations: number
  readonly salt: Buffer
  readonly saltedPassword: Buffer
}

const MAX_NAME_LENGTH = 1024
const MAX_SALT_BYTES = 1024
const MAX_SALTED_PASSWORD_BYTES = 1024

/**
 * Changes SCRAM credentials. There is one outcome per user, in the order in which the request names
 * them. A user who loses the last credential also loses its delegation tokens. Kafka keeps them,
 * but a deleted user could then log in, and renew them, for a week. `takesBoth` is false if the
 * request may change only one credential of each user.
 */
export function decideAlterScramCredentials(
  image: MetadataImage,
  deletions: readonly ScramDeletion[],
  upsertions: readonly ScramUpsertion[],
  takesBoth = true,
): Decision<ReadonlyMap<string, Outcome<undefined>>> {
  requireFewChanges(deletions.length + upsertions.length, 'credentials')
  const records: MetadataRecord[] = []
  const response = new Map<string, Outcome<undefined>>()
  const deletionsOf = Map.groupBy(deletions, ({ name }) => name)
  const upsertionsOf = Map.groupBy(upsertions, ({ name }) => name)
  const deleted = new Set<string>()
  for (const name of new Set([...deletionsOf.keys(), ...upsertionsOf.keys()])) {
    const outcome = outcomeOf(() =>
      changesOf(image, name, deletionsOf.get(name) ?? [], upsertionsOf.get(name) ?? [], takesBoth),
    )
    if (outcome.error === undefined) {
      records.push(...outcome.value)
      response.set(name, { value: undefined })
      const isDeleted =
        !upsertionsOf.has(name) && deletionsOf.get(name)?.length === countOf(image, name)
      if (isDeleted) deleted.add(printPrincipal(user(name)))
    } else {
      response.set(name, outcome)
    }
  }
  for (const { tokenId, owner } of image.delegationTokens.values()) {
    if (deleted.has(owner)) records.push({ type: 'RemoveDelegationTokenRecord', tokenId })
  }
  return { records, response }
}

function countOf({ scramCredentials }: MetadataImage, name: string): number {
  const codes = Object.values(SCRAM_CODES)
  return codes.filter((mechanism) => scramCredentials.has(scramKey(mechanism, name))).length
}

function changesOf(
  image: MetadataImage,
  name: string,
  deletions: readonly ScramDeletion[],
  upsertions: readonly ScramUpsertion[],
  takesBoth: boolean,
): MetadataRecord[] {
  if (name === '' || name.length > MAX_NAME_LENGTH)
    throw unacceptable('the user name is empty or too long')
  const changes = [...deletions, ...upsertions]
  if (changes.some(({ mechanism }) => mechanismOf(mechanism) === undefined)) {
    throw new KafkaError(ErrorCode.UNSUPPORTED_SASL_MECHANISM, 'there is no such SCRAM mechanism')
  }
  if (deletions.some(({ mechanism }) => !image.scramCredentials.has(scramKey(mechanism, name)))) {
    throw new KafkaError(
      ErrorCode.RESOURCE_NOT_FOUND,
      phrased(Phrase.unknownCredential, 'there is no such credential'),
    )
  }
  if (new Set(changes.map(({ mechanism }) => mechanism)).size < changes.length) {
    throw new KafkaError(ErrorCode.DUPLICATE_RESOURCE, 'a credential appears twice in the request')
  }
  if (changes.length > 1 && !takesBoth) {
    throw new KafkaError(ErrorCode.DUPLICATE_RESOURCE, 'a user appears twice in the request')
  }
  const { scramCredentials } = image
  const isNew = upsertions.some(({ mechanism }) => !scramCredentials.has(scramKey(mechanism, name)))
  if (isNew && scramCredentials.size >= MAX_SCRAM_CREDENTIALS) {
    const reason = `there are at most ${MAX_SCRAM_CREDENTIALS} SCRAM credentials`
    throw new KafkaError(ErrorCode.POLICY_VIOLATION, reason)
  }
  return [
    ...deletions.map(
      ({ mechanism }): MetadataRecord => ({
        type: 'RemoveUserScramCredentialRecord',
        name,
        mechanism,
      }),
    ),
    ...upsertions.map((upsertion) => credentialRecord(upsertion)),
  ]
}

function credentialRecord(upsertion: ScramUpsertion): MetadataRecord {
  const { name, mechanism, iterations } = upsertion
  const scram = mechanismOf(mechanism)
  if (scram === undefined) throw unacceptable('there is no such SCRAM mechanism')
  if (iterations < MIN_ITERATIONS) throw unacceptable(`fewer than ${MIN_ITERATIONS} iterations`)
  if (iterations > MAX_ITERATIONS) throw unacceptable(`more than ${MAX_ITERATIONS} iterations`)
  if (upsertion.salt.length === 0 || upsertion.salt.length > MAX_SALT_BYTES) {
    throw unacceptable('the salt is empty or too long')
  }
  // Nobody can log in with a salted password of the wrong length, but Kafka accepts it, and
  // kafka-go's tests send 18 bytes.
  const { length } = upsertion.saltedPassword
  if (length === 0 || length > MAX_SALTED_PASSWORD_BYTES) {
    throw unacceptable('the salted password is empty or too long')
  }
  // The salt is copied, since the request is a view of a network frame, which the record outlives.
  const salt = Buffer.from(upsertion.salt)
  const credential = credentialFrom(scram, upsertion.saltedPassword, salt, iterations)
  return { type: 'UserScramCredentialRecord', name, mechanism, ...credential }
}

function unacceptable(why: string): KafkaError {
  return new KafkaError(ErrorCode.UNACCEPTABLE_CREDENTIAL, why)
}
