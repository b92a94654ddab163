import type { Log } from '../../../../src/broker/log/log.ts'
import { LogManager } from '../../../../src/broker/log/log-manager.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import type { Disk } from '../../../../src/env/env.ts'
import { SimClock } from '../../clock.ts'
import type { World } from '../../world.ts'
import { simEnv } from '../log-model.ts'

/** Each file takes five frames. */
const WAL_BYTES = 48 * 1024
/** Does not fit into a frame. */
export const LARGE_BYTES = WAL_BYTES / 2
export const COMPACTED = 'compacted'

const SETTINGS = {
  'ottla.log.wal.max.bytes': String(WAL_BYTES),
  // The reserve would keep the files from meeting a full disk.
  'ottla.log.reserve.bytes': '0',
  'ottla.log.reserve.percent': '0',
  'log.segment.bytes': '900',
  'log.index.interval.bytes': '200',
  'log.retention.bytes': '900',
  'log.segment.delete.delay.ms': '0',
  'log.cleaner.min.cleanable.ratio': '0',
  'log.cleaner.backoff.ms': '3600000',
  'log.flush.offset.checkpoint.interval.ms': '3600000',
  'log.retention.check.interval.ms': '3600000',
  'log.initial.task.delay.ms': '3600000',
}
const config = BrokerConfig.of(SETTINGS)

/** The logs of one process. */
export class Logs {
  readonly manager: LogManager
  readonly clock: SimClock

  private constructor(manager: LogManager, clock: SimClock) {
    this.manager = manager
    this.clock = clock
  }

  static async start(world: World, disk: Disk, walBytes = WAL_BYTES): Promise<Logs> {
    const config = BrokerConfig.of({ ...SETTINGS, 'ottla.log.wal.max.bytes': String(walBytes) })
    const clock = new SimClock(world, 'machine')
    const env = { ...simEnv(world, disk), clock }
    const directories = ['/data', '/more']
    return new Logs(await LogManager.open({ env, config, directories, nodeId: 1 }), clock)
  }

  /** New logs go to the first directory, so that they share its write-ahead log. */
  open(
    topic: string,
    topicId: string,
    onMoved: (log: Log) => void = () => undefined,
  ): Promise<Log> {
    const policy = topic === COMPACTED ? 'compact' : 'delete'
    const topicConfig = config.topicConfig(new Map([['cleanup.policy', policy]]))
    this.manager.placement.prefer(topic, 0, this.manager.directories[0]!)
    return this.manager.create(topic, 0, topicId, {
      config: () => topicConfig,
      flushPolicy: () => 'sync',
      onProgress: () => undefined,
      onMoved,
    })
  }
}
