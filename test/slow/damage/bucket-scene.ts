import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { ErrorCode } from '#protocol'
import { PAGE_ENTRIES } from '../../../src/broker/tiered/entry-tree.ts'
import { restoreCluster } from '../../../src/cli/restore/restore-cluster.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { baseOffsetOf, sizeOf } from '../../../src/records/batch.ts'
import { buildBatch } from '../../../src/records/build.ts'
import { SETTINGS } from '../../releases/deployments.ts'
import { EPOCH_MS, SimClock } from '../../sim/clock.ts'
import { worldlyDisk } from '../../sim/enumeration/worldly-disk.ts'
import { TieredBroker } from '../../sim/tiered-broker.ts'
import { World } from '../../sim/world.ts'
import { makeFullNode } from './full-node.ts'

// The node that has used every feature, in virtual time, where its hourly checks take no time.

export const INTERVAL_MS = 1_000
/** `paged` has more segments than a manifest lists itself. */
export const TIERED = ['tiered', 'uploaded', 'paged'] as const
const EARLIEST = -2
const LATEST = -1

type Files = ReadonlyMap<string, Buffer>

export interface Scene {
  readonly files: Files
  readonly objects: Files
  /** What the objects that are ever replaced had at an earlier time. */
  readonly older: Files
  readonly topicNames: ReadonlyMap<string, string>
  readonly nowMs: number
}

export interface Reading {
  /** By base offset. */
  readonly batches: Map<number, string>
  /** Where the reader got an error. */
  readonly stoppedAt?: number
}

export class SceneNode extends TieredBroker {
  readonly #nowMs: number

  constructor(world: World, { objects, nowMs }: Pick<Scene, 'objects' | 'nowMs'>) {
    const settings = {
      ...SETTINGS,
      'remote.log.manager.task.interval.ms': `${INTERVAL_MS}`,
      'log.retention.check.interval.ms': '300000',
      'log.cleaner.backoff.ms': '300000',
      'ottla.log.wal.max.bytes': '65536',
    }
    super(world, settings, worldlyDisk(world))
    this.#nowMs = nowMs
    this.broker.stepClock(nowMs - EPOCH_MS)
    for (const [key, body] of objects) this.bucket.set(key, body)
  }

  static async with(world: World, scene: Pick<Scene, 'files' | 'objects' | 'nowMs'>) {
    const node = new SceneNode(world, scene)
    const { disk } = node.broker
    for (const [path, content] of scene.files) {
      disk.makeDirectory(dirname(path))
      await disk.replaceWhole(path, content)
    }
    return node
  }

  get objects(): Files {
    return new Map(this.bucket.keys().map((key) => [key, this.bucket.get(key)!.body]))
  }

  /** The warnings and errors that have all of these texts. */
  logged(...texts: string[]): string[] {
    const lines = this.broker.logger.lines.filter((line) => /^\S+ (warn|error) /.test(line))
    return lines.filter((line) => texts.every((text) => line.includes(text)))
  }

  override async start(): Promise<void> {
    await super.start()
    await this.world.sleep(2 * INTERVAL_MS)
  }

  /** Each record closes a segment. */
  async write(topic: string, count: number): Promise<void> {
    for (let number = 0; number < count; number++) {
      const records = [{ key: null, value: Buffer.alloc(1100, `${number} `) }]
      await this.append({ topic, index: 0 }, buildBatch({ records, timestampMs: this.#nowMs }))
    }
  }

  /** Rejects if it gets neither records nor an error. */
  async read(topic: string): Promise<Reading> {
    const partition = { topic, index: 0 }
    const batches = new Map<number, string>()
    let { offset } = await this.client.listOffset(partition, EARLIEST)
    const { offset: endOffset } = await this.client.listOffset(partition, LATEST)
    while (offset < endOffset) {
      const { errorCode, records } = await this.client.fetch({ offset, ...partition }, 5_000)
      if (errorCode !== ErrorCode.NONE) return { batches, stoppedAt: offset }
      const bytes = Buffer.concat(records ?? [])
      if (bytes.length === 0) throw new Error(`a reader of ${topic} hangs at offset ${offset}`)
      for (let at = 0; at < bytes.length; at += sizeOf(bytes, at)) {
        batches.set(baseOffsetOf(bytes, at), bytes.toString('base64', at, at + sizeOf(bytes, at)))
        offset = baseOffsetOf(bytes, at) + 1
      }
    }
    return { batches }
  }

  /** Runs `ottla restore --skip-damaged` into the disk of this node. */
  restore(isDryRun: boolean) {
    const clock = new SimClock(this.world, 'restore', this.#nowMs - EPOCH_MS)
    const { disk } = this.broker
    return restoreCluster({
      env: { disk, clock, random: this.world.random.fork(), logger: quietLogger },
      store: this.bucket.connect(),
      clusterId: undefined,
      to: '/data',
      layout: { brokerIds: [1], controllerIds: [], isCluster: false },
      storeSettings: [],
      isDryRun,
      skipsDamaged: true,
      onProgress: () => undefined,
    })
  }
}

export function inWorld<Result>(script: (world: World) => Promise<Result>): Promise<Result> {
  const world = new World(1)
  return world.failingOnRejections(() => world.finish(script(world), 24 * 3_600_000, 'the script'))
}

function filesIn(folder: string, prefix = ''): Files {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true })
  const paths = entries.filter((it) => it.isFile()).map((it) => join(it.parentPath, it.name))
  const kept = paths.filter((path) => !path.includes('.ottla-unfinished-'))
  return new Map(kept.map((path) => [prefix + relative(folder, path), readFileSync(path)]))
}

export async function makeScene(folder: string): Promise<Scene> {
  const { stopped, earlier } = await makeFullNode(folder)
  const files = filesIn(join(stopped, 'data'), '/data/')
  const objects = filesIn(join(stopped, 'bucket'))
  return inWorld(async (world) => {
    const nowMs = Date.now()
    const node = await SceneNode.with(world, { files, objects, nowMs })
    const paged = { topic: 'paged', index: 0 }
    await node.start()
    await node.create('paged', 1, { 'segment.bytes': '1500' })
    for (const topic of TIERED)
      await node.client.configure('topic', topic, { 'segment.bytes': '1500' })
    await node.write('paged', 5)
    await node.untilRemote(paged, 4)
    const older = new Map([...node.objects, ...filesIn(join(earlier.stopped, 'bucket'))])
    await node.write('paged', PAGE_ENTRIES)
    await node.untilRemote(paged, PAGE_ENTRIES + 4)
    // The stop may have cut a deletion short, which the sweep completes.
    await world.sleep(12 * INTERVAL_MS)
    const topics = [...node.broker.image!.topicsById.values()]
    await node.broker.stop()
    const { disk } = node.broker
    return {
      files: new Map(disk.files().map((path) => [path, disk.readWhole(path)!])),
      objects: node.objects,
      older,
      topicNames: new Map(topics.map(({ topicId, name }) => [topicId, name])),
      nowMs: nowMs + Math.ceil(world.nowMs),
    }
  })
}
