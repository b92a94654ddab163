import { randomUuid } from '#protocol'
import { CLUSTER_METADATA_FOLDER } from '../../../config/internal-topics.ts'
import type { Disk } from '../../../env/env.ts'
import { formatProperties, parseOffsets, parseProperties } from '../checkpoints/checkpoint-files.ts'
import { CHECKPOINTS } from '../checkpoints/checkpoints.ts'
import { OWN_CHECKPOINT } from '../checkpoints/own-checkpoints.ts'
import type { LogEnv } from '../log-context.ts'
import { folderOfFuture, isDeletedFolder, partitionOfFolder } from '../segments/file-names.ts'
import { holdsLog, isDirectoryFile, isLogFile, mayBeTorn } from './own-files.ts'

const META_PROPERTIES = 'meta.properties'
const VERSION = '1'
const SOURCE = ` (see its ${META_PROPERTIES})`

/** Identifies the owner of a log directory (KIP-631, KIP-858). */
export interface MetaProperties {
  readonly clusterId: string
  readonly nodeId: number
  readonly directoryId: string
}

/**
 * Thrown when a directory belongs to another cluster or node, its `meta.properties` cannot be read,
 * or it has files of others that a broker would change.
 */
export class ForeignDirectory extends Error {
  override readonly name = 'ForeignDirectory'

  constructor(path: string, reason: string) {
    super(`${path} ${reason}`)
  }
}

/**
 * Reads `meta.properties`. Returns undefined if it is missing, or is damaged beside a metadata log
 * of Ottla's, which has the cluster id. Throws `ForeignDirectory` if it is otherwise unreadable.
 */
export function readMetaProperties(disk: Disk, directory: string): MetaProperties | undefined {
  const content = disk.readWhole(`${directory}/${META_PROPERTIES}`)
  if (content === undefined) return undefined
  const properties = parseProperties(content)
  const clusterId = clusterIdOf(properties)
  const nodeId = properties.get('node.id') ?? ''
  const directoryId = properties.get('directory.id') ?? ''
  const isWhole =
    properties.get('version') === VERSION && /^\d+$/.test(nodeId) && /^[\w-]{22}$/.test(directoryId)
  if (!isWhole || clusterId === undefined) {
    const ofOttla = `${directory}/${CLUSTER_METADATA_FOLDER}/${OWN_CHECKPOINT}`
    if (disk.readWhole(ofOttla) !== undefined) return undefined
    const reason =
      'has a meta.properties that Ottla cannot read. If another program wrote it, choose another --data-dir. If it is damaged, move it away. If it is from an Apache Kafka before 3.7, use ottla import'
    throw new ForeignDirectory(directory, reason)
  }
  return { clusterId, nodeId: Number(nodeId), directoryId }
}

export function clusterIdOf(properties: ReadonlyMap<string, string>): string | undefined {
  // Java escapes the = of an id in base64.
  return properties.get('cluster.id')?.replaceAll('\\', '')
}

/**
 * Returns the name of an entry that a broker would mistake for its own in an unused directory: a
 * file named like one of its files or, with `logsToo`, a log from elsewhere. A directory counts as
 * used if it has `meta.properties`, checkpoints or a metadata log.
 */
export function foreignEntryIn(disk: Disk, path: string, logsToo = true): string | undefined {
  const read = (name: string) => disk.readWhole(`${path}/${name}`)
  const entries = disk.list(path)
  const wasUsed =
    entries.some(({ name }) => name === META_PROPERTIES) ||
    CHECKPOINTS.some((name) => parseOffsets(read(name)) !== undefined) ||
    disk.list(`${path}/${CLUSTER_METADATA_FOLDER}`).some(isLogFile)
  if (wasUsed) return undefined
  return entries.find(({ name, isDirectory }) => {
    if (name === `${META_PROPERTIES}.tmp`) return !mayBeTorn(read(name), `version=${VERSION}\n`)
    if (isDirectoryFile(name)) return true
    const isNamed = partitionOfFolder(name) ?? folderOfFuture(name) ?? isDeletedFolder(name)
    return logsToo && isDirectory && isNamed && holdsLog(disk, `${path}/${name}`)
  })?.name
}

/** Throws `ForeignDirectory` if a broker that claims the directory would change files of others. */
export function requireClaimable(disk: Disk, path: string): void {
  const name = foreignEntryIn(disk, path)
  if (name === undefined) return
  const reason = `is no data directory, and a broker would change its ${name}. Choose another --data-dir or log.dirs`
  throw new ForeignDirectory(path, reason)
}

/** Reports whether the file system of a claimed directory ignores case, as on macOS and Windows. */
export function ignoresCase(disk: Disk, directory: string): boolean {
  const upper = disk.readWhole(`${directory}/${META_PROPERTIES.toUpperCase()}`)
  return (upper && disk.readWhole(`${directory}/${META_PROPERTIES}`)?.equals(upper)) ?? false
}

export async function writeMetaProperties(
  disk: Disk,
  directory: string,
  meta: MetaProperties,
): Promise<void> {
  const properties = new Map([
    ['version', VERSION],
    ['cluster.id', meta.clusterId],
    ['node.id', String(meta.nodeId)],
    ['directory.id', meta.directoryId],
  ])
  await disk.replaceWhole(`${directory}/${META_PROPERTIES}`, formatProperties(properties))
}

/**
 * Checks that the directory belongs to this node, and claims an unused one. Resolves to the id of
 * the directory.
 */
export async function claimDirectory(
  { disk, random }: Pick<LogEnv, 'disk' | 'random'>,
  path: string,
  clusterId: string,
  nodeId: number,
): Promise<string> {
  const meta = readMetaProperties(disk, path)
  if (meta === undefined) {
    requireClaimable(disk, path)
    const directoryId = randomUuid(random)
    await writeMetaProperties(disk, path, { clusterId, nodeId, directoryId })
    return directoryId
  }
  if (meta.clusterId !== clusterId) {
    throw new ForeignDirectory(
      path,
      `belongs to cluster ${meta.clusterId}, not to ${clusterId}${SOURCE}`,
    )
  }
  if (meta.nodeId !== nodeId) {
    throw new ForeignDirectory(
      path,
      `belongs to node ${meta.nodeId}, this is node ${nodeId}${SOURCE}`,
    )
  }
  return meta.directoryId
}
