// `ottla stop`. It sends no signal, but asks each process on its own port, with its token.
import { resolve } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { escapeControls, escapeControlsInLines } from '../../base/escape-controls.ts'
import { sendTo } from '../local-cluster/remote-control.ts'
import { UsageError } from '../usage-error.ts'
import {
  DETACHED_COPY,
  type DetachedFile,
  detachedHere,
  readDetached,
  removeDetached,
  stateOf,
} from './detached-file.ts'
import { complain } from './failure.ts'

const POLL_MS = 20
const PROGRESS_MS = 5_000

export async function stop(dataDir: string | undefined): Promise<void> {
  const paths = dataDir === undefined ? detachedHere() : [resolve(dataDir, DETACHED_COPY)]
  const found = paths.flatMap((path) => {
    const file = readDetached(path)
    return file === undefined ? [] : [{ path, file }]
  })
  if (found.length === 0) {
    const place = dataDir === undefined ? 'in this folder; try --data-dir' : `on ${dataDir}`
    throw new UsageError(`nothing was started with --detach ${place}`)
  }
  const outcomes = await Promise.all(found.map(({ path, file }) => stopOne(path, file)))
  if (outcomes.includes(false)) process.exitCode = 1
}

/** Resolves to whether the process has ended well. */
async function stopOne(path: string, file: DetachedFile): Promise<boolean> {
  const { command, pid, log, control } = file
  let state = await stateOf(file)
  if (state === 'silent') {
    complain(`${command} does not answer; its process had the id ${pid}, and its log is ${log}`)
    return false
  }
  // The process may exit before it has answered.
  if (state === 'running' && control) await Promise.allSettled([sendTo(control, 'POST', '/stop')])
  for (
    let nextMs = performance.now() + PROGRESS_MS;
    state !== 'gone';
    state = await stateOf(file)
  ) {
    await pause(POLL_MS)
    if (performance.now() < nextMs) continue
    nextMs += PROGRESS_MS
    complain(`${command} is still stopping`)
  }
  const { end } = readDetached(path) ?? {}
  removeDetached(path, file)
  if (end?.report) process.stderr.write(`${escapeControlsInLines(end.report)}\n`)
  if (end?.code === 0) process.stdout.write(`${escapeControls(command)} has stopped\n`)
  else if (end === undefined) complain(`${command} was killed, and has no verdict; see ${log}`)
  else complain(`${command} has ended with exit code ${end.code}; its log is ${log}`)
  return end?.code === 0
}
