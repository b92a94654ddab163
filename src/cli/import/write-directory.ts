import { randomUuid } from '#protocol'
import { sideBySide } from '../../base/side-by-side.ts'
import { formatCheckpoint } from '../../broker/log/checkpoints/checkpoint-files.ts'
import { CHECKPOINTS } from '../../broker/log/checkpoints/checkpoints.ts'
import type { MetaProperties } from '../../broker/log/directories/meta-properties.ts'
import { isLogFile } from '../../broker/log/directories/own-files.ts'
import {
  CLEAN_SHUTDOWN,
  offsetOfName,
  partitionOfFolder,
} from '../../broker/log/segments/file-names.ts'
import type { Disk } from '../../env/env.ts'
import { finishDirectory, newOrigin } from '../new-directory.ts'
import type { ChosenReplica } from './chosen-replicas.ts'
import type { ImportOptions } from './import-options.ts'
import type { KafkaMetadata } from './kafka-metadata.ts'
import { recordsOfOneNode } from './one-node.ts'

/** Files are copied in parallel, so that each does not wait for its own sync in turn. */
const COPIED_AT_ONCE = 8

/** Fills a data directory that `fillDirectory` has begun. */
export async function writeDirectory(
  options: ImportOptions,
  { clusterId, nodeId }: Pick<MetaProperties, 'clusterId' | 'nodeId'>,
  metadata: KafkaMetadata,
  replicas: readonly ChosenReplica[],
): Promise<void> {
  const { env, to } = options
  const { disk, random } = env
  await copyPartitions(options, replicas)
  for (const name of CHECKPOINTS) {
    await disk.replaceWhole(`${to}/${name}`, formatCheckpoint(offsetLines(name, replicas)))
  }
  if (replicas.every(({ directory }) => directory.wasClean)) {
    await disk.replaceWhole(`${to}/${CLEAN_SHUTDOWN}`, Buffer.from('{"version":0}'))
  }
  const { endOffset, epoch } = metadata
  const node = { nodeId, directoryId: randomUuid(random), incarnationId: randomUuid(random) }
  const records = recordsOfOneNode(metadata, node)
  const origin = newOrigin(random)
  await finishDirectory(env, to, node, { clusterId, origin, endOffset, epoch, records })
}

async function copyPartitions(
  { env: { disk }, to, copyFile }: ImportOptions,
  replicas: readonly ChosenReplica[],
): Promise<void> {
  const files = filesToCopy(disk, to, replicas)
  await sideBySide(files, COPIED_AT_ONCE, ([source, target]) => copyFile(source, target))
  for (const { folder } of replicas) await disk.syncDirectory(`${to}/${folder}`)
}

/** Creates the folders, and yields source and target of each file in them. */
function* filesToCopy(
  disk: Disk,
  to: string,
  replicas: readonly ChosenReplica[],
): Generator<readonly [source: string, target: string], undefined> {
  for (const { folder, directory } of replicas) {
    const source = `${directory.path}/${folder}`
    disk.makeDirectory(`${to}/${folder}`)
    const names = disk
      .list(source)
      .filter(isLogFile)
      .map(({ name }) => name)
    // The topic id is copied first, so that a repeated import recognises the folder as its own.
    for (const name of filesOf(names, directory.wasClean).reverse()) {
      yield [`${source}/${name}`, `${to}/${folder}/${name}`]
    }
  }
}

/**
 * Returns the files to copy, without those that a broker removes at its next start. After a crash
 * that includes the last segment's indexes, for each of which Kafka reserves 10 MiB.
 */
function filesOf(names: readonly string[], wasClean: boolean): string[] {
  const last = names.findLast((name) => offsetOfName(name, '.log') !== undefined)?.slice(0, -4)
  const reserved = wasClean ? [] : [`${last}.index`, `${last}.timeindex`]
  return names.filter((name) => !/\.(deleted|cleaned|tmp)$/.test(name) && !reserved.includes(name))
}

function offsetLines(checkpoint: string, replicas: readonly ChosenReplica[]): string[] {
  return replicas.flatMap(({ folder, directory }) => {
    const offset = directory.offsets.get(checkpoint)?.get(folder)
    const { topic, partition } = partitionOfFolder(folder) ?? {}
    return offset === undefined ? [] : [`${topic} ${partition} ${offset}`]
  })
}
