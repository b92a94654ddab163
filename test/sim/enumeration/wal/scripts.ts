import { RETRY_MS } from '../../../../src/broker/log/disk-errors.ts'
import { EPOCH_MS } from '../../clock.ts'
import type { Fault } from '../../disk.ts'
import { COMPACTED, LARGE_BYTES } from './logs.ts'
import type { Machine } from './machine.ts'

export type Script = (machine: Machine) => Promise<void>

/** Both files fill, are erased and reused; what finds no room is synced in its segment. */
const appends: Script = async (machine) => {
  const [a, b, c] = await machine.start('a', 'b', 'c')
  await machine.step('rounds that roll', () => machine.rounds(13))
  await machine.step('small behind large', async () => {
    for (const replica of [a, b]) {
      replica.append({ valueBytes: LARGE_BYTES })
      await machine.world.sleep(0.1)
      await machine.rounds(2, [replica, c])
    }
  })
  await machine.step('without waiting', async () => {
    for (let turn = 0; turn < 30; turn++) {
      machine.world.random.pick([a, b, c]).append({ valueBytes: turn % 3 === 0 ? 5_000 : 40 })
      await machine.world.sleep(0.5)
    }
    await machine.settled()
  })
  await machine.step('checkpoint', () => machine.logs.manager.checkpoint())
  await machine.step('after the checkpoint', () => machine.rounds(2))
  await machine.step('clean stop', () => machine.logs.manager.close())
}

/** The syncs of a checkpoint are spread out, while frames and a truncation come in between. */
const lightLoad: Script = async (machine) => {
  const [a] = await machine.start('a', 'b', 'c')
  const slowly = async (count: number) => {
    for (let round = 0; round < count; round++) {
      await machine.world.sleep(50)
      await machine.rounds(1)
    }
  }
  await machine.step('both files in turn', () => slowly(10))
  await machine.step('truncate in a pause', () => a.truncate(3))
  await machine.step('append', () => slowly(1))
}

const truncation: Script = async (machine) => {
  const [a, b] = await machine.start('a', 'b')
  await machine.step('append', () => machine.rounds(4))
  await machine.step('truncate', () => a.truncate(3))
  a.leaderEpoch++
  await machine.step('fewer records in a new epoch', () => machine.rounds(2))
  await machine.step('roll', () => machine.rounds(5))
  await machine.step('truncate with a frame in flight', async () => {
    a.append()
    b.append()
    await machine.world.sleep(0.1)
    a.append()
    await Promise.all([a.truncate(6), machine.rounds(3, [b])])
  })
  await machine.step('fewer records in the same epoch', () => machine.rounds(2))
  await machine.step('truncate both', () => Promise.all([a.truncate(1), b.truncate(2)]))
  await machine.step('truncate an entry that waits for its frame', async () => {
    b.append()
    await machine.world.sleep(0.01)
    a.append()
    await a.truncate(1)
    await machine.settled()
  })
  await machine.step('append', () => machine.rounds(1))
}

/** Both files have entries of the log, and a checkpoint is at work on the older one. */
const truncationInCheckpoint: Script = async (machine) => {
  machine.walBytes = 1024 * 1024
  const [a, b] = await machine.start('a', 'b', 'c', 'd')
  for (const pauseMs of [0, 3, 10]) {
    await machine.step('append', () => machine.rounds(2))
    await machine.step(`truncate ${pauseMs} ms into a checkpoint`, async () => {
      const checkpoint = machine.logs.manager.checkpoint()
      await machine.rounds(1, [a, b])
      await machine.world.sleep(pauseMs)
      await Promise.all([a.truncate(3), b.truncate(1)])
      await machine.rounds(1, [a])
      await checkpoint
    })
  }
}

/** Each start continues the write-ahead log, with entries that earlier processes have revoked. */
const truncationsAndStarts: Script = async (machine) => {
  machine.walBytes = 1024 * 1024
  const [a, b] = await machine.start('a', 'b', 'c')
  for (const crash of ['kill', 'lost', 'random'] as const) {
    await machine.step('append', () => machine.rounds(3))
    await machine.step('truncate', () => a.truncate(3))
    await machine.step('other records', () => machine.rounds(1, [a]))
    await machine.step(`start after ${crash}`, () => machine.restart(crash))
    await machine.step('truncate what was replayed', () => b.truncate(2))
  }
  await machine.step('checkpoint', () => machine.logs.manager.checkpoint())
}

/** A frame is written again where one has failed, which is among the revoked entries. */
const truncationAfterFailedFrame: Script = async (machine) => {
  machine.walBytes = 1024 * 1024
  const [a] = await machine.start('a', 'b')
  await machine.step('append', () => machine.rounds(1))
  await machine.step('no space for a frame', () => {
    machine.disk.inject({ operation: 'write', path: FIRST, code: 'ENOSPC', times: 1 })
    return machine.rounds(1)
  })
  await machine.step('truncate', () => a.truncate(2))
  await machine.world.sleep(2 * RETRY_MS)
  await machine.step('other records', () => machine.rounds(2))
}

const restarts: Script = async (machine) => {
  const [a] = await machine.start('a', 'b')
  await machine.step('append', () => machine.rounds(3))
  await machine.step('restart among the records', () => a.restartAt(2))
  await machine.step('append', () => machine.rounds(2))
  await machine.step('restart above the records', () => a.restartAt(100))
  await machine.step('append', () => machine.rounds(2))
}

const deletions: Script = async (machine) => {
  const [a] = await machine.start('a', 'b')
  await machine.step('append', () => machine.rounds(3))
  await machine.step('recreate the topic', () => a.recreate('new'))
  await machine.step('append', () => machine.rounds(4))
  await machine.step('recreate the replica', () => {
    a.append()
    return a.recreate('same')
  })
  await machine.step('append to the new replica', () => machine.rounds(1, [a]))
  await machine.step('append', () => machine.rounds(2))
}

const trimming: Script = async (machine) => {
  const [a, b] = await machine.start('a', 'b')
  await machine.step('append', () => machine.rounds(3))
  await machine.step('delete inside a batch', () => a.deleteRecords(a.log.logEndOffset - 3))
  await machine.step('append', () => machine.rounds(2))
  await machine.step('delete all records', () => a.deleteRecords(a.log.logEndOffset))
  await machine.step('roll within a frame', async () => {
    for (let count = 0; count < 16; count++) b.append()
    await machine.settled()
  })
  await machine.step('retention', () => b.applyRetention(EPOCH_MS))
  await machine.step('append', () => machine.rounds(2))
  await machine.step('retention of all records', () => a.applyRetention(2 * EPOCH_MS))
  await machine.step('append', () => machine.rounds(2))
}

const compaction: Script = async (machine) => {
  const [compacted] = await machine.start(COMPACTED, 'b')
  for (let round = 0; round < 2; round++) {
    await machine.step('append', async () => {
      for (let count = 0; count < 12; count++) compacted.append()
      await machine.rounds(1)
    })
    await machine.step('clean', async () => {
      const [isCleaned] = await Promise.all([machine.logs.manager.cleanOne(), machine.rounds(1)])
      if (!isCleaned) throw new Error('nothing was compacted')
    })
  }
}

const moves: Script = async (machine) => {
  const [a] = await machine.start('a', 'b')
  await machine.step('append', () => machine.rounds(1))
  await machine.step('move away', () => machine.move(a, '/more'))
  await machine.step('append', () => machine.rounds(1, [a]))
  await machine.step('truncate', () => a.truncate(5))
  await machine.step('move back', async () => {
    const { manager } = machine.logs
    await manager.moves.begin(a.log, manager.directories[0]!)
    await machine.until(() => a.log.isOpen && a.log.directory.startsWith('/data/'))
  })
  await machine.step('append', () => machine.rounds(2))
}

/** A follower of a compacted leader. */
const gaps: Script = async (machine) => {
  const [a] = await machine.start('a', 'b')
  for (const gap of [2, 6]) {
    await machine.step('append', () => machine.rounds(2))
    await machine.step('gap', async () => {
      a.append({ gap })
      await machine.world.sleep(1)
      await machine.rounds(1)
    })
  }
  await machine.step('truncate the gap', () => a.truncate(2))
  await machine.step('append', () => machine.rounds(2))
}

/** With `freeBytes`, the segments have room while the write-ahead log cannot grow. */
function fullDisk(freeBytes: number): Script {
  return async (machine) => {
    const { disk, world } = machine
    const [a, b] = await machine.start('a', 'b')
    await machine.step('append', () => machine.rounds(3))
    disk.capacityBytes = disk.usedBytes() + freeBytes
    await machine.step('append on a full disk', async () => {
      for (let turn = 0; turn < 6; turn++) {
        for (const replica of [a, b]) replica.append()
        await world.sleep(turn === 4 ? RETRY_MS : 10)
      }
    })
    await machine.step('truncate on a full disk', async () => {
      // It is refused, or waits for space.
      const truncated = Promise.allSettled([a.truncate(2)])
      await world.sleep(100)
      disk.capacityBytes = Number.MAX_SAFE_INTEGER
      await truncated
    })
    await machine.step('space is back', () => machine.settled())
    await machine.step('append', () => machine.rounds(2))
  }
}

/**
 * Replay leaves out a batch that follows a lost one. It must not return when other records have
 * filled the gap, although a log without room keeps its file from being erased.
 */
const fullAtTheStart: Script = async (machine) => {
  const { disk, world } = machine
  const [a, b] = await machine.start('a', 'b')
  await machine.step('small behind large', async () => {
    b.append({ valueBytes: LARGE_BYTES })
    await world.sleep(0.5)
    b.append()
    a.append({ valueBytes: 10_000 })
    await machine.settled([a])
  })
  await machine.step('power cut and start', () =>
    machine.restart('lost', () => {
      disk.capacityBytes = disk.usedBytes() + 5_000
    }),
  )
  await machine.step('other records', async () => {
    b.append()
    await world.sleep(100)
  })
  disk.capacityBytes = Number.MAX_SAFE_INTEGER
  await machine.step('space is back', () => world.sleep(3 * RETRY_MS))
  await machine.step('append', () => machine.rounds(2))
}

/** A folder of an old Kafka broker gets its topic id, by which replay finds it. */
const withoutTopicId: Script = async (machine) => {
  const { disk } = machine
  await machine.start('a')
  await machine.step('stop', () => machine.logs.manager.close())
  await machine.step('remove the id', async () => {
    await disk.remove('/data/a-0/partition.metadata')
    await disk.syncDirectory('/data/a-0')
  })
  await machine.step('start', () => machine.restart('kill'))
  await machine.step('append', () => machine.rounds(2))
}

/** So many logs have changed that each stop keeps the write-ahead log, and each start continues it. */
const stopsWithWal: Script = async (machine) => {
  machine.walBytes = 1024 * 1024
  const [a, b] = await machine.start('a', 'b', ...'cdefghi')
  // A stop writes no files for a small log with one segment.
  await machine.step('roll', () => machine.rounds(13, [b]))
  await machine.step('checkpoint the roll', () => machine.logs.manager.checkpoint())
  await machine.step('change all', () => machine.rounds(1))
  for (const crash of ['kill', 'random', 'lost'] as const) {
    await machine.step(`stop before ${crash}`, () => machine.logs.manager.close())
    if (!machine.disk.files().includes('/data/.ottla-stopped')) throw new Error('all was synced')
    await machine.step(`start after ${crash}`, () => machine.restart(crash))
    await machine.step('append', () => machine.rounds(1, [a, b]))
  }
  await machine.step('truncate', () => a.truncate(2))
  await machine.step('checkpoint', () => machine.logs.manager.checkpoint())
}

/** A start serves what only the page cache had, and a power cut must not take that away again. */
const crashAfterCrash: Script = async (machine) => {
  const { world } = machine
  machine.walBytes = 1024 * 1024
  const [a, b] = await machine.start('a', 'b')
  for (const crash of ['kill', 'random', 'kill', 'zeroed'] as const) {
    await machine.step(`unsynced batches and ${crash}`, async () => {
      for (const replica of [b, a, a]) {
        replica.append({ valueBytes: 1 })
        await world.sleep(0.01)
      }
      await machine.restart(crash)
    })
    await machine.step('append', () => machine.rounds(1, [a]))
  }
}

/** The disk is slow and syncs side by side, so that several frames are in flight. */
const overlappingFrames: Script = async (machine) => {
  machine.walBytes = 1024 * 1024
  machine.pace = { syncMaxMs: 2, otherMaxMs: 0.1, syncExtraMs: 10 }
  const replicas = await machine.start('a', 'b', 'c', 'd')
  for (const crash of ['random', 'kill'] as const) {
    await machine.step('without waiting', async () => {
      for (let turn = 0; turn < 50; turn++) {
        machine.world.random.pick(replicas).append({ valueBytes: 1 })
        await machine.world.sleep(4)
      }
    })
    await machine.step(`start after ${crash}`, () => machine.restart(crash))
  }
}

/** The next process finds pages in the cache that never reach the disk. */
function failure(fault: Omit<Fault, 'code' | 'times'>, during: 'appends' | 'checkpoint'): Script {
  return async (machine) => {
    const [a] = await machine.start('a', 'b')
    // The checkpoint is that of the second file if the first has filled.
    await machine.step('append', () => machine.rounds(fault.path === SECOND ? 7 : 3))
    await machine.step('failure', async () => {
      machine.disk.inject({ ...fault, code: 'EIO', times: 1 })
      await (during === 'appends' ? machine.rounds(1) : machine.logs.manager.checkpoint())
      await machine.until(() => a.log.failed !== undefined)
    })
    await machine.step('kill and start', () => machine.restart('kill'))
    await machine.step('truncate', () => a.truncate(2))
    await machine.step('append', () => machine.rounds(1))
  }
}

/** No file fills, so the entries of a former log are still there when the next one begins. */
function withRoom(script: Script): Script {
  return (machine) => {
    machine.walBytes = 1024 * 1024
    return script(machine)
  }
}

const FIRST = /0\.wal$/
const SECOND = /1\.wal$/
const SEGMENT = /\/b-0\/\d+\.log$/

const failures = Object.entries({ 'first file': FIRST, 'second file': SECOND }).flatMap(
  ([file, path]) =>
    (['write', 'sync'] as const).flatMap((operation) =>
      (['appends', 'checkpoint'] as const).map((during): [string, Script] => [
        `failed ${operation} of the ${file} in ${during}`,
        failure({ operation, path }, during),
      ]),
    ),
)

export const SCRIPTS: Readonly<Record<string, Script>> = {
  ...{ appends, truncation, restarts, deletions, trimming, compaction, moves, gaps },
  'light load': lightLoad,
  'truncation in a checkpoint': truncationInCheckpoint,
  'truncations and starts': truncationsAndStarts,
  'truncation after a failed frame': truncationAfterFailedFrame,
  'deletions without a checkpoint': withRoom(deletions),
  'moves without a checkpoint': withRoom(moves),
  'stops that keep the write-ahead log': stopsWithWal,
  'crash after crash': crashAfterCrash,
  'overlapping frames': overlappingFrames,
  'full disk': fullDisk(0),
  'nearly full disk': fullDisk(3_000),
  'full disk at the start': fullAtTheStart,
  'folder without a topic id': withoutTopicId,
  ...Object.fromEntries(failures),
  'failed write of a segment': failure({ operation: 'write', path: SEGMENT }, 'appends'),
  'failed sync of a segment': failure({ operation: 'sync', path: SEGMENT }, 'checkpoint'),
}
