// Asks a broker for the facts that src/config/like/recorded holds, through Kafka's protocol alone.
import { ApiKey, type Responses } from '#protocol'
import type { BrokerConnection } from '../../src/client/broker-connection.ts'
import { groupKeyRows, topicKeyRows } from '../../src/config/keys.ts'
import { formatValue } from '../../src/config/value.ts'
import { until } from '../servers/until.ts'

type Entry = Responses['DescribeConfigs']['results'][number]['configs'][number]
interface Resource {
  readonly resourceType: number
  readonly resourceName: string
}

const TOPIC = 'facts'
const RESOURCES = {
  broker: { resourceType: 4, resourceName: '1' },
  topic: { resourceType: 2, resourceName: TOPIC },
  group: { resourceType: 32, resourceName: 'facts' },
} as const satisfies Record<string, Resource>

const DEFAULT_SOURCE = 5
/** By the type codes of DescribeConfigs. */
const TYPES = 'unknown boolean string int short long double list class password'.split(' ')
/** The lowest and the highest value of each type, whose refusals name the bounds of a key. */
const EXTREMES: Readonly<Record<string, readonly string[]>> = {
  short: ['-32768', '32767'],
  int: ['-2147483648', '2147483647'],
  long: ['-9223372036854775808', '9223372036854775807'],
  double: ['-1e300', '1e300'],
}

/** Returns one line for each API, feature and config key: its kind, its name, and JSON. */
export async function readFacts(broker: BrokerConnection): Promise<string[]> {
  const lines = [...apisOf(broker), ...featuresOf(broker)]
  const topic = { name: TOPIC, numPartitions: 1, replicationFactor: 1 }
  await broker.request('CreateTopics', {
    topics: [{ ...topic, assignments: [], configs: [] }],
    timeoutMs: 30_000,
  })
  await until('the topic', async () => (await entriesOf(broker, RESOURCES.topic)).length > 0)
  for (const [kind, resource] of Object.entries(RESOURCES)) {
    for (const entry of await entriesOf(broker, resource)) {
      const type = TYPES[entry.configType] ?? 'unknown'
      // The broker was given a key that its release does not have.
      if (type === 'unknown') continue
      const bounds = entry.readOnly ? {} : await boundsOf(broker, resource, entry.name, type)
      const more = kind === 'broker' && !entry.readOnly ? { dynamic: true, ...bounds } : bounds
      const fact = [type, defaultOf(entry), ...(Object.keys(more).length > 0 ? [more] : [])]
      lines.push(`${kind} ${entry.name} ${JSON.stringify(fact)}`)
    }
  }
  for (const [kind, rows] of [
    ['topic', topicKeyRows],
    ['group', groupKeyRows],
  ] as const) {
    for (const [name, row] of rows) {
      if (lines.some((line) => line.startsWith(`${kind} ${name} `))) continue
      const value =
        formatValue(row, row.default) ?? (name === 'internal.segment.bytes' ? '1024' : '')
      if ((await refusalOf(broker, RESOURCES[kind], name, value)) !== undefined) continue
      lines.push(`${kind} ${name} ${JSON.stringify([row.type, null, { hidden: true }])}`)
    }
  }
  return lines.sort()
}

function apisOf({ apiVersions }: BrokerConnection): string[] {
  const names = new Map<number, string>(Object.entries(ApiKey).map(([name, key]) => [key, name]))
  return apiVersions.apiKeys.map(
    ({ apiKey, minVersion, maxVersion }) =>
      `api ${names.get(apiKey) ?? apiKey} [${minVersion},${maxVersion}]`,
  )
}

function featuresOf({ apiVersions }: BrokerConnection): string[] {
  const { supportedFeatures, finalizedFeatures } = apiVersions
  return supportedFeatures.map(({ name, minVersion, maxVersion }) => {
    const level = finalizedFeatures.find((feature) => feature.name === name)?.maxVersionLevel ?? 0
    return `feature ${name} [${minVersion},${maxVersion},${level}]`
  })
}

async function entriesOf(broker: BrokerConnection, resource: Resource): Promise<readonly Entry[]> {
  const { results } = await broker.request('DescribeConfigs', {
    resources: [{ ...resource, configurationKeys: null }],
    includeSynonyms: true,
  })
  return results[0]?.configs ?? []
}

/** The default of a key that is set is the last of its synonyms. */
function defaultOf({ name, value, configSource, synonyms }: Entry): string | null {
  if (configSource === DEFAULT_SOURCE) return value
  const defaults = synonyms.filter(({ source }) => source === DEFAULT_SOURCE)
  return defaults.find((synonym) => synonym.name === name)?.value ?? null
}

async function boundsOf(
  broker: BrokerConnection,
  resource: Resource,
  name: string,
  type: string,
): Promise<{ min?: number; max?: number }> {
  const bounds: { min?: number; max?: number } = {}
  for (const value of EXTREMES[type] ?? []) {
    const said = (await refusalOf(broker, resource, name, value)) ?? ''
    const [, min] = /must be at least (-?[\d.]+)$/.exec(said) ?? []
    const [, max] = /must be (?:no more than|at most) (-?[\d.]+)$/.exec(said) ?? []
    if (min !== undefined) bounds.min = Number(min)
    if (max !== undefined) bounds.max = Number(max)
  }
  return bounds
}

async function refusalOf(
  broker: BrokerConnection,
  resource: Resource,
  name: string,
  value: string,
): Promise<string | undefined> {
  const { responses } = await broker.request('IncrementalAlterConfigs', {
    resources: [{ ...resource, configs: [{ name, configOperation: 0, value }] }],
    validateOnly: true,
  })
  return responses[0]?.errorCode === 0 ? undefined : (responses[0]?.errorMessage ?? '')
}
