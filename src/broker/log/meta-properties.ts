import { randomUuid } from '#protocol'
import { CLUSTER_METADATA_FOLDER } from '../../config/internal-topics.ts'
import type { Disk } from '../../env/env.ts'
import { formatProperties, parseProperties } from './checkpoint-files.ts'
import type { LogEnv } from './log-context.ts'
import { OWN_CHECKPOINT } from './own-checkpoints.ts'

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
 * Thrown when a directory belongs to another cluster or node, or its `meta.properties` cannot be
 * read.
 */
export class ForeignDirectory extends Error {
  override readonly name = 'ForeignDirectory'

  constructor(path: string, reason: string) {
    super(`${path} ${reason}`)
  }
}

/**
 * Returns undefined for an unused directory, and if the file is damaged beside a metadata log of
 * Ottla's, which has the cluster id. Throws `ForeignDirectory` for other files that it cannot read.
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
      'has a meta.properties that Ottla cannot read. If it is damaged, delete it. If it is from an Apache Kafka before 3.7, use ottla import'
    throw new ForeignDirectory(directory, reason)
  }
  return { clusterId, nodeId: Number(nodeId), directoryId }
}

export function clusterIdOf(properties: ReadonlyMap<string, string>): string | undefined {
  // Java escapes the = of an id in base64.
  return properties.get('cluster.id')?.replaceAll('\\', '')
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
