/** The properties of a mirror as they are stored: encrypted as a whole, if the node has a key. */
import type { NewMirror } from '#protocol'
import { parseJson } from '../base/json/json.ts'
import type { MirrorImage } from '../broker/metadata/image.ts'
import { CLUSTER_METADATA_TOPIC } from '../config/internal-topics.ts'
import { type StorageLocation, Undecryptable } from '../security/keyring.ts'
import { NO_KEY } from '../security/secret-keys.ts'
import type { Cluster } from './cluster.ts'
import { refusal } from './problems.ts'

type Properties = NewMirror['properties']
type Keys = Pick<Cluster, 'keyring'>

const ENCRYPTED = 'ottla.encrypted'
/** This property stays in plain text too: descriptions show it, and a stopped mirror keeps it. */
const SOURCE = 'bootstrap.servers'
const OF_LOGIN = /^(sasl|ssl\.keystore)\./

export function encryptProperties(
  { keyring }: Keys,
  name: string,
  properties: Properties,
): Properties {
  if (keyring.keyId === NO_KEY) return properties
  const value = keyring.encrypt(Buffer.from(JSON.stringify(properties)), placeOf(name))
  return [...properties.filter(([key]) => key === SOURCE), [ENCRYPTED, value.toString('base64')]]
}

/** Returns a mirror's properties in plain text. Throws if this node cannot decrypt them. */
export function decryptProperties(
  { keyring }: Keys,
  { name, properties }: Pick<MirrorImage, 'name' | 'properties'>,
): Properties {
  const stored = properties.get(ENCRYPTED)
  if (stored === undefined) {
    if ([...properties.keys()].some((key) => OF_LOGIN.test(key))) keyring.warnIfPlain('mirrors')
    return [...properties]
  }
  const value = keyring.decrypt(Buffer.from(stored, 'base64'), placeOf(name))
  if (value instanceof Undecryptable) throw refusal(`its encrypted login ${value.message}`)
  // The cast is safe, since the encryption authenticates that `encryptProperties` wrote the value.
  return parseJson(value.toString()) as [string, string][]
}

/** Encrypts again, with the first key, the properties of all mirrors that do not use that key. */
export async function reencryptMirrors(cluster: Cluster): Promise<void> {
  const { keyring, logger } = cluster
  const isOutdated = ({ isStopped, properties }: MirrorImage) =>
    !isStopped && keyring.isOutdated(Buffer.from(properties.get(ENCRYPTED) ?? '', 'base64'))
  const outdated = () => [...cluster.image.mirrors.values()].filter(isOutdated)
  // All are decrypted before any is written: if a key is missing, the first key may be wrong too.
  const due = outdated().map((mirror) => [mirror, decryptProperties(cluster, mirror)] as const)
  for (const [{ name, properties: before }, plain] of due) {
    const properties = encryptProperties(cluster, name, plain)
    await cluster.alter(name, { type: 'encrypt', expected: [...before], properties })
  }
  if (outdated().length > 0) throw refusal('another node has other keys, or an earlier release')
  const fields = { keyId: keyring.keyId, rewritten: due.length }
  logger.info(fields, 'the secrets of mirrors need no key but the first')
}

function placeOf(name: string): StorageLocation {
  return [CLUSTER_METADATA_TOPIC, Buffer.from(`mirror/${name}`)]
}
