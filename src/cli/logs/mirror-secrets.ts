import { decodeMetadataRecord, encodeMetadataRecord, UnreadableMetadataRecord } from '#protocol'

/** The frame version and the field number with which each MirrorRecord begins. */
const MIRROR_RECORD = Buffer.from('01ca3e', 'hex')
const SECRET = /^(ssl\.keystore\.key|sasl\.(password|jaas\.config|oauthbearer\.token))$/

/** Returns a record's value, with the credentials hidden if it defines a mirror. */
export function withoutMirrorSecrets(value: Buffer | null): Buffer | null {
  if (value === null || !value.subarray(0, MIRROR_RECORD.length).equals(MIRROR_RECORD)) return value
  try {
    const record = decodeMetadataRecord(value)
    if (record.type !== 'MirrorRecord') return value
    const secrets = [...record.properties.keys()].filter((key) => SECRET.test(key))
    if (secrets.length === 0) return value
    const properties = new Map(record.properties)
    for (const key of secrets) properties.set(key, '[hidden]')
    return encodeMetadataRecord({ ...record, properties })
  } catch (error) {
    if (error instanceof UnreadableMetadataRecord) return value
    throw error
  }
}
