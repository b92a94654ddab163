import { posix } from 'node:path'
import { describe, expect, it } from 'vitest'
import { importsOf, type SourceFile, sourcesBelow } from './sources.ts'

/** The floor of each room. Imports may only go to a lower floor. */
const floorOf: Readonly<Record<string, number>> = {
  base: 0,
  '#protocol': 1,
  env: 2,
  config: 2,
  wire: 3,
  records: 3,
  log: 4,
  client: 4,
  security: 4,
  metadata: 4,
  quorum: 5,
  coordinator: 5,
  admin: 5,
  quota: 5,
  replica: 6,
  controller: 6,
  group: 6,
  txn: 6,
  share: 6,
  telemetry: 6,
  registry: 6,
  api: 7,
  import: 7,
  server: 8,
  metrics: 8,
  cli: 9,
  console: 9,
  broker: 9,
  commands: 11,
  'main.ts': 12,
  embed: 10,
  cluster: 10,
  tools: 10,
}

/** Forbidden imports, although they go to a lower floor. */
const closedDoors: Readonly<Record<string, readonly string[]>> = {
  log: ['wire'],
  group: ['wire', 'log', 'records', 'client'],
  txn: ['wire', 'log', 'records', 'client'],
  share: ['wire', 'client'],
  controller: ['wire', 'log', 'records', 'client'],
  api: ['log', 'wire', 'client'],
}

/** Modules that access the outside world; only `env/node` may import them. */
const outsideWorld = [
  'node:fs',
  'node:fs/promises',
  'node:net',
  'node:tls',
  'node:http',
  'node:https',
  'node:os',
  'node:worker_threads',
  'node:child_process',
  'node:timers',
  'node:timers/promises',
]

const sources = sourcesBelow('src')

function roomOf(path: string): string {
  return path.split('/')[1]!
}

function roomBehind(source: SourceFile, specifier: string): string | undefined {
  if (specifier === '#protocol') return specifier
  if (!specifier.startsWith('.')) return undefined
  const target = posix.normalize(posix.join(posix.dirname(source.path), specifier))
  expect(target, `${source.path} leaves src through a relative path`).toMatch(/^src\//)
  return roomOf(target)
}

describe('floors', () => {
  it('every room has a floor', () => {
    expect(
      [...new Set(sources.map((source) => roomOf(source.path)))].filter(
        (room) => !(room in floorOf),
      ),
    ).toEqual([])
  })

  it('rooms import only from lower floors, except for forbidden imports', () => {
    const offences: string[] = []
    for (const source of sources) {
      const room = roomOf(source.path)
      for (const specifier of importsOf(source)) {
        const target = roomBehind(source, specifier)
        if (target === undefined || target === room) continue
        const down = floorOf[target]! < floorOf[room]!
        if (!down || closedDoors[room]?.includes(target)) {
          offences.push(`${source.path} imports ${specifier}`)
        }
      }
    }
    expect(offences).toEqual([])
  })

  it('only env/node and commands import modules that access the outside world', () => {
    const offences = sources
      .filter(({ path }) => !/^src\/(env\/node|commands)\//.test(path))
      .flatMap((source) =>
        importsOf(source)
          .filter((specifier) => outsideWorld.includes(specifier))
          .map((specifier) => `${source.path} imports ${specifier}`),
      )
    expect(offences).toEqual([])
  })

  it('the protocol does not import from src', () => {
    const offences = sourcesBelow('protocol').flatMap((source) =>
      importsOf(source)
        .filter((specifier) => specifier.includes('src/'))
        .map((specifier) => `${source.path} imports ${specifier}`),
    )
    expect(offences).toEqual([])
  })
})
