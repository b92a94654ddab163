import { readFileSync } from 'node:fs'

const MOUNT = '/sys/fs/cgroup'

/**
 * Returns the lowest memory limit on the cgroups above that of this process, or Infinity. Node reads
 * only the limit of the process's own cgroup, but ECS sets that of a task on the parent.
 */
export function parentCgroupLimitBytes(root = ''): number {
  const groups = textOf(`${root}/proc/self/cgroup`)
    .split('\n')
    .map((line) => line.split(':'))
  // The line of cgroup v2 names no controller.
  const pathOf = (controller: string) =>
    groups
      .find(([, names]) => names?.split(',').includes(controller))
      ?.slice(2)
      .join(':')
  const [v1, v2] = [pathOf('memory'), pathOf('')]
  if (v1 !== undefined) return limitInV1(`${root}${MOUNT}/memory`, v1)
  return v2 === undefined ? Infinity : limitInV2(`${root}${MOUNT}`, v2)
}

function limitInV1(mount: string, path: string): number {
  // A container has its own cgroup at the mount point, whatever its path is.
  for (const folder of [`${mount}${path}`, mount]) {
    const lowest = /^hierarchical_memory_limit (\d+)$/m.exec(textOf(`${folder}/memory.stat`))?.[1]
    if (lowest === undefined) continue
    const ownBytes = bytesOf(textOf(`${folder}/memory.limit_in_bytes`))
    return bytesOf(lowest) < ownBytes ? bytesOf(lowest) : Infinity
  }
  return Infinity
}

function limitInV2(mount: string, path: string): number {
  const names = path.split('/').filter((name) => name !== '')
  // The process is outside its cgroup namespace, so the mounted cgroups are not its parents.
  if (names.includes('..')) return Infinity
  const parents = names.map((_, depth) => [mount, ...names.slice(0, depth)].join('/'))
  return Math.min(...parents.map((folder) => bytesOf(textOf(`${folder}/memory.max`))))
}

/** Returns Infinity for "max", and for the empty text of a missing file. */
function bytesOf(text: string): number {
  return Number(text) || Infinity
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'latin1')
  } catch {
    return ''
  }
}
