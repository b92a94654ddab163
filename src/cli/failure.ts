import { UnreadableMetadataRecord } from '#protocol'
import { CANNOT_SERVE_HTTP } from '../base/known-phrases.ts'
import { RegistrationRefused } from '../broker/controller/broker-lifecycle.ts'
import { ForeignDirectory } from '../broker/log/directories/meta-properties.ts'
import { NoDirectoryLeft } from '../broker/log/directories/no-directory-left.ts'
import { MetadataLogError } from '../broker/quorum/metadata-log-error.ts'
import { ListenerError } from '../broker/server/server-options.ts'
import { ConfigError } from '../config/config-error.ts'
import { DirectoryInUse, DiskError, NetworkError } from '../env/env.ts'
import { StartRefused } from '../launch/cluster-spec.ts'
import { TopicRefused } from '../launch/declared-topics.ts'
import { ActionRefused } from '../launch/node-actions.ts'
import { UsageError } from './usage-error.ts'

const DISK_REASONS: ReadonlyMap<string, string> = new Map([
  ['EACCES', 'permission denied'],
  ['EPERM', 'permission denied'],
  ['EROFS', 'the file system is read-only'],
  ['ENOSPC', 'no space left on the device'],
  ['EDQUOT', 'the disk quota is exceeded'],
  ['ENOENT', 'no such file or directory'],
  ['ENOTDIR', 'a part of the path is not a directory'],
  ['EEXIST', 'a file of that name exists'],
  ['EIO', 'I/O error'],
  ['EMFILE', 'too many open files (raise ulimit -n)'],
])

/** Errors whose messages are already written for the user. */
const MADE_FOR_PEOPLE = [
  UsageError,
  ConfigError,
  StartRefused,
  TopicRefused,
  ActionRefused,
  ListenerError,
  MetadataLogError,
  RegistrationRefused,
  ForeignDirectory,
  UnreadableMetadataRecord,
  NoDirectoryLeft,
]

/**
 * Returns a one-line explanation of an error that the user can fix, or undefined for all others.
 * Those are bugs, for which the stack trace is more useful.
 */
export function explain(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined
  // The class of an `InitError` is in another bundle.
  if (error.name === 'InitError') return error.message
  if (MADE_FOR_PEOPLE.some((kind) => error instanceof kind)) return error.message
  if (error instanceof DirectoryInUse) return `the directory ${error.message}`
  if (error instanceof DiskError) {
    const reason = DISK_REASONS.get(error.code)
    return reason === undefined ? error.message : `cannot use ${error.path}: ${reason}`
  }
  if (error instanceof NetworkError) {
    // The hint is only for Kafka's ports, since HTTP ports have their own options. It also names
    // `listeners`, since `--port` does not move the controller's port.
    const isOfKafka = error.code === 'EADDRINUSE' && !error.message.includes(CANNOT_SERVE_HTTP)
    return isOfKafka
      ? `${error.message}; choose another one with --port or --set listeners=…`
      : error.message
  }
  return undefined
}
