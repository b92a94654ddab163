import type { MetadataRecord } from '#protocol'
import type { UsersOnDisk } from '../security/sasl/listener-sasl.ts'
import { SCRAM_CODES, type ScramCredential } from '../security/sasl/scram.ts'
import { scramKey } from './metadata/image.ts'
import type { MetadataStore } from './metadata/metadata-store.ts'
import type { RaftDriver } from './quorum/raft-driver.ts'

/** Returns the SCRAM users of this node's own metadata log, whether it is committed or not. */
export function usersOnDisk(
  metadata: MetadataStore,
  log: RaftDriver,
  firstRecords: () => readonly MetadataRecord[],
): UsersOnDisk {
  let credentials: ReadonlyMap<string, ScramCredential> | undefined
  let isReplaced = false
  const read = () => {
    const records = log.uncommittedRecords()
    if (records === undefined) return undefined
    const { scramCredentials, features } = metadata.current
    const found = new Map<string, ScramCredential>(scramCredentials)
    for (const record of features.size === 0 ? firstRecords().concat(records) : records) {
      if (record.type === 'UserScramCredentialRecord') {
        found.set(scramKey(record.mechanism, record.name), record)
      } else if (record.type === 'RemoveUserScramCredentialRecord') {
        found.delete(scramKey(record.mechanism, record.name))
      }
    }
    return found
  }
  return {
    get isReplaced() {
      // A new cluster gets its first users when its first broker registers.
      isReplaced ||= log.hasCaughtUp && metadata.current.features.size > 0
      return isReplaced
    },
    credentialOf(mechanism, user) {
      credentials ??= read()
      return credentials?.get(scramKey(SCRAM_CODES[mechanism], user))
    },
  }
}
