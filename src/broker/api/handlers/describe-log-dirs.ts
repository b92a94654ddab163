import {
  type DescribeLogDirsRequest,
  type DescribeLogDirsResponsePartitionDraft,
  type DescribeLogDirsResponseTopicDraft,
  ErrorCode,
} from '#protocol'
import { gatherByKey } from '../../../base/gathered.ts'
import type { Partition } from '../../replica/partition.ts'
import type { HostingDirectory } from '../../replica/replica-manager.ts'
import type { Handler } from '../request-context.ts'

// DescribeLogDirs v0–5
// Returns the log directories of this broker, with the partitions in each and their sizes
// (KIP-113). Unknown partitions are left out.
// v2: flexible (KIP-482). v3: top-level error. v4: total and usable bytes (KIP-827). v5: cordoned
// directories, which get no new partitions (KIP-1066).
export const describeLogDirs: Handler<'DescribeLogDirs'> = (context, request) => {
  const isWanted = filterOf(request)
  return {
    throttleTimeMs: 0,
    errorCode: ErrorCode.NONE,
    results: context.broker.replicas.directories().map((directory) => ({
      errorCode: directory.isOffline ? ErrorCode.KAFKA_STORAGE_ERROR : ErrorCode.NONE,
      logDir: directory.path,
      topics: directory.isOffline ? [] : topicsIn(directory, isWanted),
      totalBytes: directory.totalBytes,
      usableBytes: directory.usableBytes,
      isCordoned: directory.isCordoned,
    })),
  }
}

function filterOf({ topics }: DescribeLogDirsRequest): (partition: Partition) => boolean {
  if (topics === null) return () => true
  const wanted = gatherByKey<string, number>(
    topics.map(({ topic, partitions }) => [topic, partitions]),
  )
  return ({ topic, index }) => wanted.get(topic)?.has(index) ?? false
}

function topicsIn(
  { partitions, future }: HostingDirectory,
  isWanted: (partition: Partition) => boolean,
): DescribeLogDirsResponseTopicDraft[] {
  const topics = new Map<string, DescribeLogDirsResponsePartitionDraft[]>()
  const add = (topic: string, described: DescribeLogDirsResponsePartitionDraft) =>
    topics.getOrInsertComputed(topic, () => []).push(described)
  for (const { topic, index, log, highWatermark } of partitions.filter(isWanted)) {
    add(topic, {
      partitionIndex: index,
      partitionSize: log.sizeBytes,
      // Lag of this replica behind the high watermark; 0 on a leader.
      offsetLag: Math.max(highWatermark - log.logEndOffset, 0),
      isFutureKey: false,
    })
  }
  for (const { partition, sizeBytes, offsetLag } of future) {
    if (!isWanted(partition)) continue
    const { topic, index } = partition
    add(topic, {
      partitionIndex: index,
      partitionSize: sizeBytes,
      offsetLag,
      isFutureKey: true,
    })
  }
  return [...topics].map(([name, described]) => ({ name, partitions: described }))
}
