// `ottla stop`. It asks each process on its own port, with its token, since an id may be reused.
import { resolve } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { escapeControls, escapeControlsInLines } from '../../base/escape-controls.ts'
import { endProgram } from '../../env/node/process/process-tree.ts'
import { sendTo } from '../local-cluster/remote-control.ts'
import { complain } from './failure.ts'
import { allInstances, currentFolder, foldersUpFrom, projectInstances } from './instances/find.ts'
import { presenceOf } from './instances/health.ts'
import { howToEnd } from './instances/holder.ts'
import {
  DETACHED_COPY,
  type Instance,
  isAlive,
  isDetached,
  readInstance,
  removeInstance,
  reread,
} from './instances/instance-file.ts'
import { printVerdict } from './output.ts'

const POLL_MS = 20
const PROGRESS_MS = 5_000

export async function stop(
  isAll: boolean,
  dataDir: string | undefined,
  graceMs?: number,
): Promise<void> {
  const known =
    dataDir !== undefined ? onData(dataDir) : isAll ? allInstances() : projectInstances()
  const detached = known.filter(isDetached)
  const chosen = isAll || dataDir !== undefined ? detached : nearest(detached)
  if (chosen.length === 0) {
    const place =
      dataDir === undefined ? ' in this folder; see ottla status --all' : ` on ${dataDir}`
    complain(`nothing was started with --detach${isAll ? '' : place}`)
  }
  const outcomes = await Promise.all(chosen.map((it) => stopOne(it, isAll, graceMs)))
  for (const left of known.filter((it) => !chosen.includes(it) && isAlive(it))) {
    complain(howToEnd(left, 'still runs'))
  }
  if (chosen.length === 0 || outcomes.includes(false)) process.exitCode = 1
}

/** Returns those of the first folder upwards that has any. Packages beside it keep theirs. */
function nearest(instances: readonly Instance[]): Instance[] {
  const startedIn = (folder: string) => instances.filter((it) => it.folder === folder)
  return (
    foldersUpFrom(currentFolder())
      .map(startedIn)
      .find((some) => some.length > 0) ?? []
  )
}

function onData(dataDir: string): Instance[] {
  const path = resolve(dataDir, DETACHED_COPY)
  const found = readInstance(path)
  return found === undefined ? allInstances().filter(({ paths }) => paths.includes(path)) : [found]
}

/** Resolves to whether the process has ended well. */
async function stopOne(found: Instance, namesFolder: boolean, graceMs?: number): Promise<boolean> {
  const { log, paths } = found
  const name = namesFolder ? `${found.command} in ${found.folder}` : found.command
  let instance = found
  let nextMs = performance.now() + PROGRESS_MS
  for (let isAsked = false; ; await pause(POLL_MS)) {
    // A process that has only just been started has no port yet.
    if (instance.control === undefined) instance = { ...(reread(found) ?? found), paths }
    const presence = await presenceOf(instance)
    if (presence === 'gone') break
    const isLate = performance.now() >= nextMs
    const { control, pid } = instance
    if (!isAsked && (presence === 'silent' || (isLate && control === undefined))) {
      complain(`${name} does not answer; its process had the id ${pid}, and its log is ${log}`)
      return false
    }
    if (!isAsked && control && graceMs !== undefined && instance.programGroup !== undefined) {
      const refused = () => complain(`warning: ${name} has not taken --timeout, and may wait 10 s`)
      await sendTo(control, 'POST', `/grace/${graceMs}`).catch(refused)
    }
    // The process may exit before it has answered.
    if (!isAsked && control) await Promise.allSettled([sendTo(control, 'POST', '/stop')])
    isAsked = control !== undefined
    if (!isLate) continue
    nextMs = performance.now() + PROGRESS_MS
    complain(`${name} is still stopping`)
  }
  const end = await forget(instance, graceMs)
  if (end?.report) process.stderr.write(`${escapeControlsInLines(end.report)}\n`)
  if (end?.code === 0) process.stdout.write(`${escapeControls(name)} has stopped\n`)
  else if (end === undefined) complain(`${name} was killed, and has no verdict; see ${log}`)
  else complain(`${name} has ended with exit code ${end.code}; its log is ${log}`)
  return end?.code === 0
}

/**
 * Removes the files of a process that is gone, and resolves to how it has ended. If it was killed or
 * has crashed, its program may still run, and is ended now.
 */
export async function forget(instance: Instance, graceMs?: number): Promise<Instance['end']> {
  const { id, end, programGroup: group, paths } = reread(instance) ?? instance
  if (id !== undefined && group !== undefined && end?.code !== 0) {
    await printVerdict(await endProgram({ id, group, isOwnChild: false }, graceMs))
  }
  removeInstance({ ...instance, paths: [...instance.paths, ...paths] })
  return end
}
