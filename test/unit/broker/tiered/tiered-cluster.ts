import { expect } from 'vitest'
import { ErrorCode } from '#protocol'
import { ConfigResourceType } from '../../../../src/broker/metadata/metadata-image.ts'
import type { Partition } from '../../../../src/broker/replica/partition.ts'
import { decodeManifest, type Manifest } from '../../../../src/broker/tiered/manifest.ts'
import { manifestKey, type PartitionPlace } from '../../../../src/broker/tiered/object-keys.ts'
import { readWhole } from '../../../../src/broker/tiered/reading/whole-log.ts'
import { type BatchToBuild, buildBatch } from '../../../../src/records/build.ts'
import { SimClock } from '../../../sim/clock.ts'
import { SimulatedBucket } from '../../../sim/object-store.ts'
import { batchesIn } from '../log/harness.ts'
import { ReplicaCluster, type Settings } from '../replica/replica-cluster.ts'

export const INTERVAL_MS = 1_000
/** Of a batch from `write`. Three of them fill a segment. */
export const BATCH_BYTES = 170

/** Brokers in virtual time with one bucket, and the tiered topic `t` with one partition. */
export class TieredCluster extends ReplicaCluster {
  declare bucket: SimulatedBucket
  place: PartitionPlace = { clusterId: 'cluster', topicId: '', partition: 0 }

  /** `replicas` are node ids, the leader first. Only the active segment stays on the disks. */
  static async with(
    replicas: number[],
    configs: Record<string, string> = {},
    { count = replicas.length, settings = {} }: { count?: number; settings?: Settings } = {},
  ): Promise<TieredCluster> {
    const cluster = new TieredCluster(1, count, {
      'ottla.remote.storage.url': 's3://simulated',
      'remote.log.manager.task.interval.ms': `${INTERVAL_MS}`,
      'log.retention.check.interval.ms': `${INTERVAL_MS}`,
      'log.initial.task.delay.ms': '0',
      'ottla.log.wal.max.bytes': '65536',
      ...settings,
    })
    cluster.bucket = cluster.newBucket()
    for (const node of cluster.nodes) await cluster.finish(node.start(), 'start')
    cluster.controller.create('t', [replicas], {
      'remote.storage.enable': 'true',
      'segment.bytes': `${3 * BATCH_BYTES}`,
      'local.retention.bytes': '1',
      ...configs,
    })
    cluster.place = { ...cluster.place, topicId: cluster.controller.topic('t').topicId }
    await cluster.until(() => cluster.isInSync('t'), 'the topic is there')
    return cluster
  }

  newBucket(): SimulatedBucket {
    return new SimulatedBucket(new SimClock(this.world, 'bucket'), this.world.random.fork())
  }

  get leaderId(): number {
    return this.controller.partition('t').leaderId
  }

  replica(id = this.leaderId): Partition {
    const partition = this.node(id).find('t')
    if (partition === undefined) throw new Error(`node ${id} has no replica`)
    return partition
  }

  /** Log start, local log start and log end. */
  offsets(id = this.leaderId): number[] {
    const { logStartOffset, localLogStartOffset, logEndOffset } = this.replica(id).log
    return [logStartOffset, localLogStartOffset, logEndOffset]
  }

  get manifest(): Manifest | undefined {
    const stored = this.bucket.get(manifestKey(this.place))
    return stored && decodeManifest(this.place, stored.body)
  }

  /** The keys of the topic's objects that end like this. */
  objects(suffix = ''): string[] {
    return this.bucket.keys(`cluster/${this.place.topicId}/`).filter((key) => key.endsWith(suffix))
  }

  /** Writes batches of one record each, whose value repeats `letter`. */
  async write(count: number, letter = 'a', options: Partial<BatchToBuild> = {}): Promise<void> {
    const node = this.node(this.leaderId)
    const records = [{ key: null, value: Buffer.alloc(100, letter) }]
    const appends = Array.from({ length: count }, () =>
      node.produceBatch('t', buildBatch({ records, timestampMs: node.clock.now(), ...options })),
    )
    for (const { errorCode } of await this.finish(Promise.all(appends), 'the appends')) {
      expect(errorCode).toBe(ErrorCode.NONE)
    }
  }

  /** Reads both tiers, and returns the letter of each batch. */
  async letters(id = this.leaderId): Promise<string> {
    const partition = this.replica(id)
    const upperOffset = partition.log.logEndOffset
    let letters = ''
    for (let offset = partition.log.logStartOffset; offset < upperOffset;) {
      const read = readWhole(partition, { offset, maxBytes: 1 << 20, upperOffset }, false)
      const slice = await this.finish(read, 'a read')
      for (const { bytes } of batchesIn(slice.chunks)) letters += bytes.toString('latin1').at(-2)
      offset = slice.nextOffset
    }
    return letters
  }

  untilLocalStart(offset: number, ...ids: number[]): Promise<void> {
    const isThere = (id: number) => this.node(id).find('t')?.log.localLogStartOffset === offset
    const wanted = ids.length > 0 ? ids : [this.leaderId]
    return this.until(() => wanted.every(isThere), `the local log start ${offset}`)
  }

  /** Lets the tasks run a few times. */
  settle(): Promise<void> {
    return this.pass(3 * INTERVAL_MS)
  }

  alter(configs: Record<string, string>): void {
    const topic = { resourceType: ConfigResourceType.TOPIC, resourceName: 't' }
    const records = Object.entries(configs).map(([key, value]) => {
      return { type: 'ConfigRecord', key, value, ...topic } as const
    })
    this.controller.commit(...records)
  }

  /** Makes a node the leader, whatever it has. */
  async elect(leaderId: number, inSyncReplicas = [leaderId]): Promise<void> {
    this.controller.change('t', 0, { leaderId, inSyncReplicas })
    await this.until(() => this.node(leaderId).find('t')?.isLeader === true, 'the election')
    await this.until(() => !this.node(leaderId).find('t')?.isComparing, 'the logs are compared')
  }

  async restart(id: number): Promise<void> {
    if (this.node(id).isUp) this.node(id).crash('power')
    await this.finish(this.node(id).start(), 'a start')
  }

  /** The lines of a node's log that contain `text`. */
  logged(text: string, id = this.leaderId): string[] {
    return this.node(id).logger.lines.filter((line) => line.includes(text))
  }
}
