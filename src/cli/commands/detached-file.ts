// The file by which `ottla stop` finds a process that was started with --detach. There is one in
// the folder .ottla where the command was typed, and a copy in each data directory.
import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import type { Control } from '../local-cluster/cluster-file.ts'
import { sendTo } from '../local-cluster/remote-control.ts'

export const DETACHED_FOLDER = '.ottla'
export const DETACHED_COPY = '.ottla-detached'
const ANSWER_MS = 10_000

export interface DetachedFile {
  readonly pid: number
  readonly command: string
  readonly log: string
  /** The paths of this file and of its copies. */
  readonly paths: readonly string[]
  /** It is absent for the moment before the process runs. */
  readonly control?: Control
  /** It is written as the process exits. */
  readonly end?: { readonly code: number; readonly report: string }
}

/** Returns the paths of the files in the current folder. */
export function detachedHere(): string[] {
  const names = orNothing(() => readdirSync(DETACHED_FOLDER)) ?? []
  return names
    .filter((it) => /^\d+\.json$/.test(it))
    .map((it) => resolve(join(DETACHED_FOLDER, it)))
}

/** Returns undefined if the file is missing, or was not written by Ottla. */
export function readDetached(path: string): DetachedFile | undefined {
  const file = orNothing(() => JSON.parse(readFileSync(path, 'utf8')))
  return Number.isInteger(file?.pid) && file.pid > 0 && Array.isArray(file.paths) ? file : undefined
}

/** Writes all copies atomically, so that only this user can read the token. */
export function writeDetached(file: DetachedFile): void {
  for (const path of file.paths) {
    // Somebody may have deleted one of the folders.
    orNothing(() => {
      writeFileSync(`${path}.tmp`, `${JSON.stringify(file)}\n`, { mode: 0o600 })
      renameSync(`${path}.tmp`, path)
    })
  }
}

/** Removes the file and its copies, but nothing that a later process has written there. */
export function removeDetached(found: string, { paths, pid }: DetachedFile): void {
  for (const path of [found, ...paths]) if (readDetached(path)?.pid === pid) rmSync(path)
}

/**
 * Resolves to whether the process is there. Only its port can tell that, since another program may
 * have its id by now. A process that hangs counts as being there.
 */
export async function stateOf({ pid, control, end }: DetachedFile) {
  if (end !== undefined) return 'gone'
  if (control === undefined) return exists(pid) ? 'silent' : 'gone'
  const signal = AbortSignal.timeout(ANSWER_MS)
  const [answer] = await Promise.allSettled([sendTo(control, 'GET', '/pid', signal)])
  if (answer.status === 'fulfilled' && answer.value === pid) return 'running'
  return signal.aborted ? 'silent' : 'gone'
}

function exists(pid: number): boolean {
  // The signal 0 is not delivered.
  return orNothing(() => process.kill(pid, 0)) === true
}

function orNothing<Value>(run: () => Value): Value | undefined {
  try {
    return run()
  } catch (error) {
    if (error instanceof SyntaxError || Object(error).syscall !== undefined) return undefined
    throw error
  }
}
