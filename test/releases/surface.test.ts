import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { built, OttlaProcess } from '../unit/cli/process.ts'
import { LAST_RELEASE, recorded } from './archives.ts'
import { isRemoved, NEWS } from './changelog.ts'
import { type Defaults, defaultsOf, unnamedChanges } from './defaults.ts'
import { complaintAbout, keysOf, openPorts, type PortName, type Surface } from './surface.ts'

// Exports and types are checked in the installed package, by test/package.

const { commands, keys, defaults, routes } = recorded<Surface>(LAST_RELEASE, 'surface')
let ports: Awaited<ReturnType<typeof openPorts>>

beforeAll(async () => {
  ports = await openPorts(built)
})

afterAll(() => ports.close())

const complaintsOf = async (line: string) =>
  (await new OttlaProcess(line.split(' '), '.').end()).stderr

it('the checks notice what is missing', async () => {
  const news = '### Fixed\n\n- `a`\n\n### Removed\n\n- `b`\n\n### Upgrade steps\n\n- `c`\n'
  expect(['a', 'b', 'c'].filter((name) => isRemoved(name, news))).toEqual(['b'])
  expect(await complaintAbout(built, 'topic list', '--gone')).toContain('--gone')
  expect(await complaintAbout(built, 'topic gone', '')).toContain('topic gone')
  expect(await complaintAbout(built, 'serve', '--gone X')).toContain('--gone')
  for (const port of ['admin', 'metrics', 'registry', 'console'] as const) {
    expect(await ports.has(port, 'GET /gone')).toBe(false)
    expect(await ports.has(port, 'PUT /livez')).toBe(false)
  }
})

// These have no table of options.
it.each<readonly [string, RegExp]>([
  ['version', /^$/],
  ['--version', /^$/],
  ['help', /^$/],
  ['kafka-server-start no.properties --override num.partitions=2', /no\.properties/],
  ...['status', 'kill 0', 'pause 0', 'resume 0', 'restart 0', 'isolate 0', 'heal 0'].map(
    (action) => [`cluster ${action} --data-dir none`, /no cluster is running in none/] as const,
  ),
])('there is still the command %s', async (line, complaint) => {
  expect(await complaintsOf(line)).toMatch(complaint)
})

describe('of the last release, unless the changelog removes it, there is still', () => {
  it.each(Object.entries(commands).filter(([command]) => !isRemoved(command)))(
    'the command %s with its options',
    async (command, options) => {
      const all = options.split(/ (?=-)/)
      const kept = all.filter((option) => !isRemoved(`${command} ${option.replace(/ X$/, '')}`))
      expect(await complaintAbout(built, command, kept.join(' '))).toBeUndefined()
    },
  )

  it('every key, with its type', async () => {
    const present = new Set(await keysOf(built))
    const missing = keys.filter((line) => !present.has(line))
    expect(missing.filter((line) => !isRemoved(line.split(' ')[1]!))).toEqual([])
  })

  it.each(Object.entries(routes))('every route of the port for %s', async (port, list) => {
    for (const route of list.filter((each) => !isRemoved(each)))
      expect(await ports.has(port as PortName, route), route).toBe(true)
  })
})

describe('the defaults', () => {
  let present: Defaults

  beforeAll(async () => {
    present = await defaultsOf(built)
  }, 120_000)

  it('of the last release hold, or the changelog names the key', () => {
    expect(unnamedChanges(defaults, present, NEWS)).toEqual([])
  })

  it.each([
    ['Topic', 'retention.ms'],
    ['512 MiB', 'num.partitions'],
    ['256 MiB with --memory and a service', 'ottla.mirror.fetch.max.bytes'],
  ])('of %s are compared', (place, key) => {
    const before = { ...present, [place]: { ...present[place], [key]: '7' } }
    expect(unnamedChanges(before, present, '`log.retention.ms`')).toEqual([
      expect.stringContaining(`${place}: the default of ${key} was 7, and is `),
    ])
    expect(unnamedChanges(before, present, `\`${key}\` is lower`)).toEqual([])
  })
})
