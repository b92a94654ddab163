import { dirname, resolve } from 'node:path'
import { CLUSTER_METADATA_FOLDER } from '../../../config/internal-topics.ts'
import type { Disk, DiskFile } from '../../../env/env.ts'
import { lacksSpace } from '../disk-errors.ts'
import type { Ballast } from './ballast.ts'

/** The first release for a write is one block. Each further one is twice the one before. */
const BLOCK_BYTES = 4 * 1024
/** The small files that are written piecewise, and that syncs and truncations wait for. */
const SMALL_FILE = /(\.(index|timeindex|txnindex|metadata)|leader-epoch-ids)$/
/** Files that are too many or too large to get all of the ballast. Most deletions need none. */
const INESSENTIAL_FILE = /(index|leader-epoch-checkpoint|\.checkpoint)$/
/** The files that each start creates. */
const FILE_FOR_START = /(\.lock|quorum-state)$/

/**
 * Returns a disk that repeats a call for which there was no space, with space from the ballast of
 * its log directory. The records of topics get none of that.
 */
export function withBallast(disk: Disk, ballasts: readonly Ballast[]): Disk {
  const ballastOf = (path: string) => {
    const folder = dirname(resolve(path))
    const ballastIn = (at: string) => ballasts.find(({ directory }) => resolve(directory) === at)
    return ballastIn(folder) ?? ballastIn(dirname(folder))
  }
  const fail = (path: string, error: unknown): never => {
    ballastOf(path)?.failures.note(error)
    throw error
  }
  const release = (path: string, error: unknown, sizeBytes: number): boolean =>
    lacksSpace(error) && ballastOf(path)?.release(sizeBytes, !INESSENTIAL_FILE.test(path)) === true
  const retrySync = <Result>(path: string, call: () => Result): Result => {
    for (let sizeBytes = BLOCK_BYTES; ; sizeBytes *= 2) {
      try {
        return call()
      } catch (error) {
        if (!release(path, error, sizeBytes)) fail(path, error)
      }
    }
  }
  const retry = async <Result>(path: string, call: () => Promise<Result>): Promise<Result> => {
    for (let sizeBytes = BLOCK_BYTES; ; sizeBytes *= 2) {
      try {
        return await call()
      } catch (error) {
        if (release(path, error, sizeBytes)) continue
        const mayTakeInode = lacksSpace(error) && FILE_FOR_START.test(path)
        if (!(mayTakeInode && (await ballastOf(path)?.releaseFile()))) fail(path, error)
      }
    }
  }
  const withRetries = (file: DiskFile): DiskFile => {
    const { path } = file
    if (!SMALL_FILE.test(path) && !dirname(path).endsWith(CLUSTER_METADATA_FOLDER)) return file
    return override(file, {
      writeSync: (chunk, position) => retrySync(path, () => file.writeSync(chunk, position)),
      write: (chunks, position) => retry(path, () => file.write(chunks, position)),
    })
  }
  const create = disk.create?.bind(disk)
  return override(disk, {
    open: (path, mode) => withRetries(retrySync(path, () => disk.open(path, mode))),
    makeDirectory: (path) => {
      try {
        return disk.makeDirectory(path)
      } catch (error) {
        return fail(path, error)
      }
    },
    lockDirectory: (directory) => retry(`${directory}/.lock`, () => disk.lockDirectory(directory)),
    rename: (from, to) => retrySync(to, () => disk.rename(from, to)),
    replaceWhole: (path, content) => retry(path, () => disk.replaceWhole(path, content)),
    ...(create && { create: (path) => retry(path, () => create(path)).then(withRetries) }),
  })
}

/** Returns a view of `target` in which some methods are replaced. */
function override<Target extends object>(target: Target, methods: Partial<Target>): Target {
  return new Proxy(target, {
    get: (_, key) => {
      const member: unknown = Reflect.get(methods, key) ?? Reflect.get(target, key)
      return typeof member === 'function' ? member.bind(target) : member
    },
  })
}
