import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { built, OttlaProcess } from '../unit/cli/process.ts'
import { RELEASES, recorded } from './archives.ts'
import { type Defaults, defaultsOf, unnamedChanges } from './defaults.ts'
import { complaintAbout, keysOf, openPorts, type PortName, type Surface } from './surface.ts'

// Exports and types are checked in the installed package, by test/package.

let ports: Awaited<ReturnType<typeof openPorts>>

beforeAll(async () => {
  ports = await openPorts(built)
})

afterAll(() => ports.close())

const complaintsOf = async (line: string) =>
  (await new OttlaProcess(line.split(' '), '.').end()).stderr

it('the checks notice what is missing', async () => {
  expect(RELEASES).toContain('557815b5')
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

describe.each(RELEASES)('of release %s there is still', (release) => {
  const { commands, keys, routes } = recorded<Surface>(release, 'surface')

  // A command that another release has with the same options is tried once.
  const later = RELEASES.slice(RELEASES.indexOf(release) + 1).map(
    (each) => recorded<Surface>(each, 'surface').commands,
  )
  const own = Object.entries(commands).filter(
    ([command, options]) => !later.some((each) => each[command] === options),
  )

  it.each(own)('the command %s with its options', async (command, options) => {
    expect(await complaintAbout(built, command, options)).toBeUndefined()
  })

  it('every key, with its type', async () => {
    const present = new Set(await keysOf(built))
    expect(keys.filter((key) => !present.has(key))).toEqual([])
  })

  it.each(Object.entries(routes))('every route of the port for %s', async (port, list) => {
    for (const route of list) expect(await ports.has(port as PortName, route), route).toBe(true)
  })
})

describe('the defaults', () => {
  const changelog = readFileSync(new URL('../../CHANGELOG.md', import.meta.url), 'utf8')
  const releases = RELEASES.flatMap((release) => {
    const { defaults } = recorded<Surface>(release, 'surface')
    return defaults === undefined ? [] : { release, defaults }
  })
  let present: Defaults

  beforeAll(async () => {
    present = await defaultsOf(built)
  }, 120_000)

  it.each(releases)(
    'of $release hold, or a later release names the key',
    ({ release, defaults }) => {
      const [later, own] = changelog.split(`Its commit is ${release}.`)
      expect([own !== undefined, unnamedChanges(defaults, present, later!)]).toEqual([true, []])
    },
  )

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
