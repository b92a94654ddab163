// The facts of Kafka's releases, as their real brokers told them. A recorded line has the releases
// that it holds for (`*` for all), a kind, a name, and JSON:
//   api                   [lowest version, highest version]
//   feature               [lowest level, highest level, level of a new cluster]
//   broker, topic, group  [type, default, { dynamic, hidden, min, max }]
// A hidden key can be set, but is not described.
import type { ValueType } from '../keys/row.ts'
import { APIS_AND_RESOURCES } from './recorded/apis-and-resources.ts'
import { BROKER_KEYS } from './recorded/broker-keys.ts'
import type { Release } from './releases.ts'

export type KeyKind = 'broker' | 'topic' | 'group'

export type RecordedKey = readonly [
  type: ValueType,
  value: string | null,
  rules?: {
    readonly dynamic?: true
    readonly hidden?: true
    readonly min?: number
    readonly max?: number
  },
]

export interface ReleaseFacts extends Readonly<Record<KeyKind, ReadonlyMap<string, RecordedKey>>> {
  readonly name: Release
  /** By the name of the API, or by its key if Ottla has no name for it. */
  readonly api: ReadonlyMap<string, readonly [lowest: number, highest: number]>
  readonly feature: ReadonlyMap<string, readonly [lowest: number, highest: number, level: number]>
}

const parsed = new Map<Release, ReleaseFacts>()

/** Returns the facts of a release. They stay text until somebody asks. */
export function factsOf(name: Release): ReleaseFacts {
  return parsed.getOrInsertComputed(name, () => {
    const lines = recordedLines(name)
    const ofKind = <Fact>(kind: string) =>
      new Map<string, Fact>(
        lines.flatMap((line) => {
          const [own, key = '', ...json] = line.split(' ')
          return own === kind ? [[key, JSON.parse(json.join(' '))]] : []
        }),
      )
    return {
      name,
      api: ofKind('api'),
      feature: ofKind('feature'),
      broker: ofKind('broker'),
      topic: ofKind('topic'),
      group: ofKind('group'),
    }
  })
}

/** Returns the lines of a release, without the list of releases. */
export function recordedLines(name: Release): string[] {
  return (APIS_AND_RESOURCES + BROKER_KEYS).split('\n').flatMap((line) => {
    const [releases = '', ...rest] = line.split(' ')
    const holds = releases === '*' || releases.split(',').some((each) => `kafka-${each}` === name)
    return holds ? [rest.join(' ')] : []
  })
}

/** Reports whether the release has client metrics (KIP-714), which came with the API to list them. */
export function hasClientMetrics({ api }: ReleaseFacts): boolean {
  return api.has('ListConfigResources')
}
