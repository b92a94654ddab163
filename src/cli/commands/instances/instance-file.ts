// The file that describes an instance: a process of `ottla serve`, `run` or `cluster`. It is in the
// user's list. With --detach, copies are in the folder .ottla where the command was typed, and in
// each data directory.
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { uptime } from 'node:os'
import { type Identity, isSameProcessAlive } from '../../../env/node/disk/directory-lock.ts'
import type { Control } from '../../local-cluster/cluster-file.ts'

export const DETACHED_FOLDER = '.ottla'
export const DETACHED_COPY = '.ottla-detached'
/** The time of the boot is computed from the clock, which may have been set by this much. */
const CLOCK_STEP_MS = 60_000

/** It has no arguments and no values of variables, since they may contain passwords. */
export interface Instance {
  readonly pid: number
  readonly command: string
  /** Only an instance in the background has a log file. */
  readonly log?: string
  /** The paths of this file and of its copies. */
  readonly paths: readonly string[]
  /** It is absent for the moment before the process runs, and mostly in the foreground. */
  readonly control?: Control | undefined
  /** It is written as the process exits. */
  readonly end?: { readonly code: number; readonly report: string }
  readonly id: string
  /** Where the command was typed. */
  readonly folder: string
  readonly host: string
  readonly identity: Identity
  readonly startedMs: number
  /** A hash that is equal for starts with the same options. */
  readonly fingerprint?: string
  /** A hash of the program's variables. */
  readonly variablesHash?: string | undefined
  /** A short hash of each of those variables, by name. */
  readonly variableMarks?: Readonly<Record<string, string>> | undefined
  readonly isStopping?: boolean
  /** The time between SIGTERM and SIGKILL that `ottla stop --timeout` has asked for. */
  readonly graceMs?: number
  /** The lines of the ready file. They are absent until clients can connect. */
  readonly addresses?: readonly string[]
  /** The URLs of the other ports, by name. */
  readonly services?: Readonly<Record<string, readonly string[]>>
  readonly dataDirs?: readonly string[]
  /** The process group of the program of `ottla run --detach`. */
  readonly programGroup?: number | undefined
}

export function isDetached({ log }: Instance): boolean {
  return log !== undefined
}

export function isSame(one: Instance, other: Instance | undefined): boolean {
  return one.id === other?.id
}

/** Returns the address of each broker. */
export function brokersOf({ addresses = [] }: Instance): string[] {
  return addresses.flatMap((line) => line.split(','))
}

/** Returns undefined if the file is missing, or was not written by Ottla. */
export function readInstance(path: string): Instance | undefined {
  const file = orNothing(() => JSON.parse(readFileSync(path, 'utf8')))
  const hasProcess = Number.isInteger(file?.pid) && file.pid > 0 && file.identity
  if (!hasProcess || !Array.isArray(file.paths)) return undefined
  return { ...file, paths: [...new Set([...file.paths, path])] }
}

/** Returns what the process has last written, or undefined if all its files are gone. */
export function reread(instance: Instance): Instance | undefined {
  return instance.paths.map(readInstance).find((it) => isSame(instance, it))
}

/** Writes all copies atomically, so that only this user can read the token. */
export function writeInstance(instance: Instance): void {
  for (const path of instance.paths) {
    // Somebody may have deleted one of the folders, and a later start may have made it again.
    const other = readInstance(path)
    if (other && other.startedMs > instance.startedMs && isAlive(other)) continue
    orNothing(() => {
      try {
        writeFileSync(`${path}.tmp`, `${JSON.stringify(instance)}\n`, { mode: 0o600 })
        renameSync(`${path}.tmp`, path)
      } catch (error) {
        rmSync(`${path}.tmp`, { force: true })
        throw error
      }
    })
  }
}

/** Removes the file and its copies, but nothing that a later process has written there. */
export function removeInstance(instance: Instance): void {
  for (const path of instance.paths) {
    if (isSame(instance, readInstance(path))) orNothing(() => rmSync(path))
  }
}

/**
 * Reports whether the process exists, without asking it. Only Linux tells it from a later process
 * with the same id, so no signal may rely on this.
 */
export function isAlive({ pid, identity, end, startedMs }: Instance): boolean {
  if (end !== undefined) return false
  if (process.platform === 'linux') return isSameProcessAlive(identity)
  const bootMs = Date.now() - uptime() * 1_000
  // The signal 0 is not delivered.
  return startedMs > bootMs - CLOCK_STEP_MS && orNothing(() => process.kill(pid, 0)) === true
}

/** Returns undefined in place of an error of the system or of JSON, or a missing permission. */
export function orNothing<Value>(run: () => Value): Value | undefined {
  try {
    return run()
  } catch (error) {
    const { name, code } = Object(error)
    if (code !== undefined || name === 'SyntaxError' || name === 'NotCapable') return undefined
    throw error
  }
}
