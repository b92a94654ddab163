// Ends a program together with all processes that it has started.
import { readdirSync, readFileSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { commandOutput } from './command-output.ts'

/** The variable whose value marks the processes of a program, even after they have left it. */
export const MARK_VARIABLE = 'OTTLA_INSTANCE'
/** The default time between SIGTERM and SIGKILL, which is Docker's too. */
const GRACE_MS = 10_000
const KILL_MS = 2_000
const POLL_MS = 50

export interface StartedProgram {
  /** The value of `MARK_VARIABLE`. */
  readonly id: string
  /** The id of the program's first process, which leads a process group. */
  readonly group: number
  /** Only the parent can know that no other process has got that id since. */
  readonly isOwnChild: boolean
}

interface ProcessRow {
  readonly pid: number
  readonly parent: number
  readonly group: number
  /** The id and the time of the start, which no later process shares. */
  readonly key: string
  readonly environment: () => string
}

/** Sends SIGTERM, and later SIGKILL. The text names the processes that needed the latter. */
export async function endProgram(
  program: StartedProgram,
  graceMs = GRACE_MS,
): Promise<{ hasFailed: boolean; text: string }> {
  if (process.platform === 'win32') {
    // Windows has no signals. The command fails if the program has just ended.
    const words = ['/pid', String(program.group), '/t', '/f']
    if (program.isOwnChild) await Promise.allSettled([commandOutput('taskkill', words)])
    return { hasFailed: false, text: '' }
  }
  const known = new Set<string>()
  const find = async () => membersOf(program, await listProcesses(), known)
  const waitForEnd = async (limitMs: number, repeated?: NodeJS.Signals) => {
    for (const endMs = performance.now() + limitMs; ; await pause(POLL_MS)) {
      const left = await find()
      if (left.length === 0 || performance.now() > endMs) return left
      if (repeated !== undefined) signalAll(left, repeated)
    }
  }
  signalAll(await find(), 'SIGTERM')
  const late = await waitForEnd(graceMs)
  const left = await waitForEnd(KILL_MS, 'SIGKILL')
  const after = `${graceMs / 1_000} s after SIGTERM`
  const notes = [...new Set([...late, ...left])].map((pid) => {
    const outcome = left.includes(pid) ? 'cannot be killed' : 'was killed'
    return `the program's process ${pid} still ran ${after}, and ${outcome}`
  })
  return { hasFailed: left.length > 0, text: notes.join('\n') }
}

/** Returns the ids of the program's processes. `known` remembers those whose parent may end. */
function membersOf(program: StartedProgram, rows: readonly ProcessRow[], known: Set<string>) {
  const isMarked = (row: ProcessRow) => row.environment().includes(`${MARK_VARIABLE}=${program.id}`)
  // An orphan is adopted by the init process, or by the one that has adopted the program's parent.
  const reapers = program.isOwnChild ? [1, process.ppid] : [1]
  const others = rows.filter(({ pid }) => pid !== process.pid)
  const members = new Set(
    others.filter((row) => {
      if (known.has(row.key)) return true
      if (row.group === program.group) return program.isOwnChild || isMarked(row)
      // The mark alone is not enough, since a script may have copied the program's variables.
      return reapers.includes(row.parent) && isMarked(row)
    }),
  )
  for (const { pid, key } of members) {
    known.add(key)
    for (const row of others) if (row.parent === pid) members.add(row)
  }
  return [...members].map(({ pid }) => pid)
}

function signalAll(pids: readonly number[], signal: NodeJS.Signals): void {
  for (const pid of pids) {
    try {
      process.kill(pid, signal)
    } catch {
      // The process has just ended, or belongs to another user.
    }
  }
}

export const parentProcessId = (): number => process.ppid

/** Resolves to the ids of the processes above and below this one, if the system lists them. */
export async function ancestorsAndDescendants(): Promise<Set<number>> {
  const rows = await listProcesses().catch(() => [])
  const above = new Set([process.ppid])
  for (const pid of above) for (const row of rows) if (row.pid === pid) above.add(row.parent)
  const below = new Set([process.pid])
  for (const pid of below) for (const row of rows) if (row.parent === pid) below.add(row.pid)
  return new Set([...above, ...below])
}

/** Lists all processes but those that have ended, and only wait for their parent. */
export async function listProcesses(platform = process.platform): Promise<ProcessRow[]> {
  if (platform === 'linux') return readdirSync('/proc').flatMap(rowInProc)
  const columns = ['pid', 'ppid', 'pgid', 'stat', 'lstart', 'command'].flatMap((it) => [
    '-o',
    `${it}=`,
  ])
  // With -E, macOS prints the environment after the command.
  const text = await commandOutput('ps', [platform === 'darwin' ? '-AwwE' : '-A', ...columns])
  return text.split('\n').flatMap((line) => {
    const [pid = '', parent, group, state = 'Z', ...start] = line.trim().split(/ +/, 9)
    if (state.startsWith('Z') || !/^\d+$/.test(pid)) return []
    const ids = { pid: Number(pid), parent: Number(parent), group: Number(group) }
    return { key: `${pid} ${start}`, environment: () => line, ...ids }
  })
}

function rowInProc(pid: string): ProcessRow[] {
  const read = (name: string) => {
    try {
      return readFileSync(`/proc/${pid}/${name}`, 'latin1')
    } catch {
      // The process has just ended, or belongs to another user.
      return ''
    }
  }
  const text = /^\d+$/.test(pid) ? read('stat') : ''
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ')
  const [state, parent, group] = fields
  if (text === '' || state === 'Z' || state === 'X') return []
  const ids = { pid: Number(pid), parent: Number(parent), group: Number(group) }
  return [{ key: `${pid} ${fields[19]}`, environment: () => read('environ'), ...ids }]
}
