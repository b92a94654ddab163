import { basename } from 'node:path'
import { expect, it } from 'vitest'
import { sourcesBelow, withoutComments } from './sources.ts'

/** Calls of the synchronous methods of `Disk` and `DiskFile`. */
const CALL =
  /[dD]isk\s*\.(makeDirectory|list|open|readWhole|rename|identityOf)(?:\?\.)?\(|\.(readSync|writeSync|sizeBytes)\(|(?:[fF]ile|\))\??\.(truncate)\(|[fF]ile\??\.(close)\(/g

/**
 * The synchronous disk calls of a broker, by reason and by file below src/broker. On a disk that
 * hangs, any of them can block the node. A new one needs one of these reasons.
 */
const REMAINING: Record<string, Record<string, string>> = {
  'They run while the node starts, or opens a log.': {
    'log/checkpoints/checkpoints.ts': 'readWhole',
    'log/recovery/folder-content.ts': 'readWhole',
    'log/keys/load-runs.ts': 'close list open sizeBytes',
    'log/directories/log-loader.ts': 'list',
    'log/directories/directory-start.ts': 'list makeDirectory readWhole',
    'log/directories/last-run.ts': 'readWhole',
    'log/log.ts': 'makeDirectory',
    'log/directories/make-directory.ts': 'list makeDirectory',
    'log/directories/meta-properties.ts': 'list readWhole',
    'log/recovery/missing-logs.ts': 'readWhole',
    'log/checkpoints/own-checkpoints.ts': 'readWhole',
    'log/recovery/recovery.ts': 'open readSync sizeBytes truncate',
    'log/recovery/invalid-tail.ts': 'sizeBytes',
    'log/recovery/kept-files.ts': 'list rename',
    'log/recovery/segment-gaps.ts': 'close open',
    'log/wal/reader.ts': 'close open readSync sizeBytes',
    'log/wal/revocations.ts': 'readWhole',
    'quorum/first-records.ts': 'makeDirectory readWhole',
    'quorum/log-origin.ts': 'readWhole',
    'quorum/quorum-state.ts': 'readWhole',
    'quorum/stored-nodes.ts': 'list readWhole',
    'replica/leader/unreported-commits.ts': 'readWhole',
    'tiered/lease.ts': 'identityOf readWhole',
  },
  'A write waits for them, and the page cache is faster than a thread. See `DiskPace`.': {
    'log/writing/appender.ts': 'writeSync',
    'log/checkpoints/epoch-id-file.ts': 'close open readWhole sizeBytes',
    'log/wal/file.ts': 'close open truncate writeSync',
  },
  'A read waits for them: a fetch, a lookup, or an upload.': {
    'log/reading/batch-reader.ts': 'readSync',
    'log/reading/batch-scan.ts': 'readSync',
    'log/reading/batch-walk.ts': 'readSync',
    'log/keys/run-files.ts': 'open readSync',
    'log/keys/run-format.ts': 'readSync sizeBytes',
    'log/reading/indexed-time.ts': 'readSync',
    'log/reading/log-reader.ts': 'list readSync',
    'log/segments/open-files.ts': 'close open',
    'log/reading/send-verifier.ts': 'readSync',
    'quorum/snapshot-files.ts': 'close list open readSync readWhole sizeBytes',
  },
  'A request creates, truncates, moves or deletes a log. The rest of them run at the start.': {
    'log/keys/copy-runs.ts': 'list open rename sizeBytes',
    'log/directories/log-directory.ts': 'readWhole rename',
    'log/directories/log-folders.ts': 'list makeDirectory rename',
    'log/directories/log-moves.ts': 'makeDirectory',
    'log/directories/own-files.ts': 'close list makeDirectory open readSync readWhole rename',
    'log/deletion/reset-log.ts': 'list',
    'log/deletion/truncated-records.ts': 'close list makeDirectory open',
    'log/deletion/truncation.ts': 'truncate',
    'quorum/metadata-storage.ts': 'list makeDirectory rename',
  },
  'Background work makes them only when a thread has just had an answer from the disk.': {
    'log/cleaner/log-cleaner.ts': 'readSync',
    'log/directories/ballast.ts': 'close list open sizeBytes truncate',
    'log/directories/failing-writes.ts': 'close open',
    'log/keys/run-store.ts': 'close open rename truncate',
    'log/segments/log-files.ts': 'close open rename',
    'log/segments/log-folder.ts': 'close open readWhole sizeBytes truncate writeSync',
    'log/scrub/log-scrub.ts': 'close open',
    'log/segments/segment-swap.ts': 'close list open rename sizeBytes',
    'log/segments/segment.ts': 'close open readSync readWhole sizeBytes truncate',
    'log/producers/producer-recovery.ts': 'readWhole',
    'log/producers/snapshot-files.ts': 'readWhole',
  },
  'They pass on the calls above.': {
    'log/directories/ballast-disk.ts': 'makeDirectory open rename writeSync',
  },
  'They run on the thread of the cleaner, where there is one.': {
    'log/cleaner/cleaned-segment.ts': 'close open truncate',
    'log/cleaner/cleaning-job.ts': 'close open',
  },
  'They follow an error of the disk, or run when the node stops.': {
    'log/keys/key-index.ts': 'list',
    'log/recovery/markers.ts': 'makeDirectory open readWhole',
    'log/segments/remote-part-file.ts': 'list open rename',
    'log/wal/write-ahead-log.ts': 'close',
  },
}
/** Only commands run this code, on the files of a stopped node. */
const OFFLINE = /\/log\/inspection\/|\/restored-partition\.ts$/

it('each synchronous disk call of a broker has a reason', () => {
  const found: Record<string, string> = {}
  for (const { path, text } of sourcesBelow('src/broker')) {
    const calls = [...withoutComments(text).matchAll(CALL)].map((match) => match.slice(1).join(''))
    if (calls.length === 0 || OFFLINE.test(path)) continue
    found[path.slice('src/broker/'.length)] = [...new Set(calls)].sort().join(' ')
  }
  expect(found).toEqual(Object.assign({}, ...Object.values(REMAINING)))
})

it('each file of the environment with synchronous calls of node:fs has a reason', () => {
  const reasons = {
    'They implement the calls above.': ['direct-writer', 'disk', 'disk-file', 'send-queue'],
    'A start, a login or a connection to another node waits for the file.': ['config-file'],
    'They run when the node starts or stops.': [
      'descriptor-limit',
      'directory-lock',
      'parent-cgroup',
    ],
    'They read /proc.': [
      'guarded-process',
      'network-host',
      'process-figures',
      'resident-memory',
      'starvation',
    ],
    'It reads /proc once.': ['system-calls'],
    'It reads /proc when the program of a command ends.': ['process-tree'],
    'They run in a test, or in a thread of their own.': ['threaded-http', 'watchdog-thread'],
    'They use a standard stream, as the log lines do.': ['broken-pipe', 'line-writer', 'terminal'],
    'Commands and services use them, and a broker does not.': [
      ...['artefact', 'child-process', 'job-process', 'line-editor', 'private-folder', 'real-path'],
    ],
  }
  const found = sourcesBelow('src/env/node')
    .filter(({ text }) => /\b(?!randomFill)[a-z][A-Za-z]*Sync\(/.test(withoutComments(text)))
    .map(({ path }) => basename(path, '.ts'))
  expect(found.sort()).toEqual(Object.values(reasons).flat().sort())
})
