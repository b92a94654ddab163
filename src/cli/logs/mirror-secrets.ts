import { decodeMetadataRecord, encodeMetadataRecord, UnreadableMetadataRecord } from '#protocol'
import { HIDDEN, isSecret } from '../../base/secrets.ts'

/** The frame version and the field number with which each MirrorRecord begins. */
const MIRROR_RECORD = Buffer.from('01ca3e', 'hex')

/** Returns a record's value, with the credentials hidden if it defines a mirror. */
export function withoutMirrorSecrets(value: Buffer | null): Buffer | null {
  if (value === null || !value.subarray(0, MIRROR_RECORD.length).equals(MIRROR_RECORD)) return value
  try {
    const record = decodeMetadataRecord(value)
    if (record.type !== 'MirrorRecord') return value
    const secrets = [...record.properties].filter(([key, text]) => isSecret(key, text))
    if (secrets.length === 0) return value
    const properties = new Map(record.properties)
    for (const [key] of secrets) properties.set(key, HIDDEN)
    return encodeMetadataRecord({ ...record, properties })
  } catch (error) {
    if (error instanceof UnreadableMetadataRecord) return value
    throw error
  }
}
