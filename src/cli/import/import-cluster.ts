import { sep } from 'node:path'
import { offsetOfName } from '../../broker/log/segments/file-names.ts'
import type { DirectoryEntry, Disk } from '../../env/env.ts'
import { pause } from '../../env/pause.ts'
import { HEADER_BYTES, MAGIC, magicOf } from '../../records/batch.ts'
import { fillDirectory } from '../new-directory.ts'
import { type ChosenReplica, chooseReplicas } from './chosen-replicas.ts'
import { ImportError } from './import-error.ts'
import type { ImportOptions } from './import-options.ts'
import { type KafkaDirectory, readKafkaDirectory } from './kafka-directory.ts'
import type { KafkaMetadata } from './kafka-metadata.ts'
import { readKafkaMetadata } from './kafka-metadata-log.ts'
import { leftOut } from './one-node.ts'
import { writeDirectory } from './write-directory.ts'

export interface Imported {
  readonly clusterId: string
  readonly nodeId: number
  readonly topics: number
  readonly partitions: number
  readonly leftOut: readonly string[]
}

/**
 * How long to watch the files for a running Kafka. An idle controller writes to the metadata log
 * every 500 ms, and a broker stores its high watermarks every 5 s.
 */
const LIFE_SIGN_MS = 6_000

/**
 * Creates the data directory of a single node that continues a cluster of Apache Kafka. If that
 * fails, the directory is empty again. If the process was killed, the next import begins again.
 * Rejects with `ImportError`, `DiskError` or `DirectoryInUse`.
 */
export async function importCluster(options: ImportOptions): Promise<Imported> {
  const { env, from, to } = options
  const { disk } = env
  const directories = from.map((path) => readKafkaDirectory(disk, path))
  const [clusterId = '', ...others] = new Set(directories.map((each) => each.clusterId))
  if (others.length > 0) throw new ImportError('the directories belong to different clusters')
  // The target must be outside Kafka's directories, since Kafka does not start with foreign
  // folders.
  const around = from.find((path) => (to + sep).startsWith(path + sep))
  if (around !== undefined) throw new ImportError(`${to} is in ${around}, which belongs to Kafka`)
  const nodeId = options.nodeId ?? directories[0]?.nodeId ?? 0
  const before = stateOf(disk, directories)
  if (directories.some(({ isLocked }) => isLocked)) await pause(env.clock, LIFE_SIGN_MS)
  requireSame(before, stateOf(disk, directories))
  const metadata = await newestMetadata(env, directories)
  const replicas = chooseReplicas(metadata, directories)
  for (const replica of replicas) requireKnownFormat(disk, replica)
  const imported = await fillDirectory(disk, to, async () => {
    await writeDirectory(options, { clusterId, nodeId }, metadata, replicas)
    requireSame(before, stateOf(disk, directories))
    return {
      clusterId,
      nodeId,
      topics: metadata.topics.size,
      partitions: replicas.length,
      leftOut: leftOut(metadata, nodeId),
    }
  })
  if (imported === undefined) throw new ImportError(`${to} is not empty. Choose another --data-dir`)
  return imported
}

/** Returns a text that changes while any of the brokers runs. */
function stateOf(disk: Disk, directories: readonly KafkaDirectory[]): string {
  const files = directories.flatMap(({ path, metadataFolder }) => [
    ...disk.list(path),
    ...(metadataFolder === undefined ? [] : disk.list(metadataFolder)),
  ])
  return files
    .map(({ name, sizeBytes, modifiedMs }) => `${name} ${sizeBytes} ${modifiedMs}`)
    .join('\n')
}

function requireSame(before: string, now: string): void {
  if (before !== now) throw new ImportError('the cluster is running: stop all of its brokers first')
}

/**
 * Throws for records from before Kafka 0.11, which Ottla cannot read. Only the first batch is
 * checked, since such records can only be the first ones of a partition.
 */
function requireKnownFormat(disk: Disk, { folder, directory }: ChosenReplica): void {
  const path = `${directory.path}/${folder}`
  const isFilled = ({ name, sizeBytes }: DirectoryEntry) =>
    offsetOfName(name, '.log') !== undefined && sizeBytes >= HEADER_BYTES
  const first = disk.list(path).find(isFilled)
  if (first === undefined) return
  const header = Buffer.alloc(HEADER_BYTES)
  const file = disk.open(`${path}/${first.name}`, 'read')
  file.readSync(header, 0)
  file.close()
  const magic = magicOf(header, 0)
  // With `preallocate`, an empty segment is full of zeros after a crash.
  if (magic >= MAGIC || header.every((byte) => byte === 0)) return
  throw new ImportError(`${folder} has records in the format ${magic}, from before Kafka 0.11`)
}

async function newestMetadata(
  env: ImportOptions['env'],
  directories: readonly KafkaDirectory[],
): Promise<KafkaMetadata> {
  let newest: KafkaMetadata | undefined
  for (const { metadataFolder, isLocked } of directories) {
    if (metadataFolder === undefined) continue
    const metadata = await readKafkaMetadata(env, metadataFolder, isLocked)
    if (newest === undefined || isNewer(metadata, newest)) newest = metadata
  }
  if (newest !== undefined) return newest
  throw new ImportError(
    'the directories lack __cluster_metadata-0. Name metadata.log.dir too, if it is set. A cluster that uses ZooKeeper must be migrated to KRaft first',
  )
}

function isNewer(left: KafkaMetadata, right: KafkaMetadata): boolean {
  return left.epoch === right.epoch ? left.endOffset > right.endOffset : left.epoch > right.epoch
}
