import { once } from '../../../base/once.ts'
import { openFileLimit } from '../net/network-host.ts'

/** On macOS, the kernel has a limit of its own, which may be below that of the process. */
const ASK = 'ulimit -n; /usr/sbin/sysctl -n kern.maxfilesperproc'
const TIMEOUT_MS = 10_000

/** Returns how many file descriptors this process may have, or infinity if no limit is known. */
export const descriptorLimit = once((): number => openFileLimit() ?? askShell())

function askShell(): number {
  if (process.platform === 'win32') return Number.POSITIVE_INFINITY
  const { spawnSync } = process.getBuiltinModule('node:child_process')
  try {
    const { stdout } = spawnSync('/bin/sh', ['-c', ASK], { env: {}, timeout: TIMEOUT_MS })
    const limits = String(stdout).split('\n').map(Number)
    return Math.min(...limits.filter((limit) => limit > 0))
  } catch {
    // A sandbox may forbid other processes.
    return Number.POSITIVE_INFINITY
  }
}
