import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { parentCgroupLimitBytes } from '../../../src/env/node/memory/parent-cgroup.ts'
import { machineMemory } from '../../../src/env/node/memory/usable-memory.ts'

const NONE = '9223372036854771712'
const v1 = (folder: string, own: string, lowest: string) => ({
  [`memory/${folder}/memory.limit_in_bytes`]: own,
  [`memory/${folder}/memory.stat`]: `cache 0\nhierarchical_memory_limit ${lowest}\nrss 0`,
})

it.each([
  ['v2', '0::/a/b/c', { 'a/memory.max': '500', 'a/b/memory.max': '700' }, 500],
  ['v2, in a namespace', '0::/init', { 'memory.max': '500' }, 500],
  ['v2, without one', '0::/a/b', { 'a/memory.max': 'max', 'a/b/memory.max': '500' }, Infinity],
  ['v2, outside the namespace', '0::/../b', { 'memory.max': '500' }, Infinity],
  ['v1, on a host', '4:memory:/a/b\n0::/', v1('a/b', NONE, '500'), 500],
  ['v1, in a container', '4:cpu,memory:/ecs/task/id', v1('.', NONE, '500'), 500],
  ['v1, without one', '4:memory:/a', v1('a', '500', '500'), Infinity],
  ['no cgroups', '', {}, Infinity],
])('the limit of a parent cgroup: %s', (_, groups, files: Record<string, string>, bytes) => {
  const root = fs.mkdtempSync(path.join(os.tmpdir(), 'ottla-cgroup-'))
  onTestFinished(() => fs.rmSync(root, { recursive: true }))
  const write = (name: string, text: string) => {
    fs.mkdirSync(path.dirname(`${root}/${name}`), { recursive: true })
    fs.writeFileSync(`${root}/${name}`, `${text}\n`)
  }
  write('proc/self/cgroup', groups)
  for (const [name, text] of Object.entries(files)) write(`sys/fs/cgroup/${name}`, text)
  expect(parentCgroupLimitBytes(root)).toBe(bytes)
})

it.each([
  [0, 0.5, 0.5],
  [0, 0.9, undefined],
  [0.25, 0.5, 0.25],
  [0.9, 0.8, 0.8],
])('with %d of the machine and a parent with %d, the container has %s', (own, parent, share) => {
  const spy = vi.spyOn(process, 'constrainedMemory').mockReturnValue(own * os.totalmem())
  onTestFinished(() => spy.mockRestore())
  expect(machineMemory(parent * os.totalmem())).toMatchObject({
    containerBytes: share && share * os.totalmem(),
    isLimitOfParent: share === parent,
  })
})
