/** The settings of the topics that a source creates (KIP-158). */
import type { Config, ConfigKey, PluginDefinition, Problem } from '../plugins/definition.ts'
import { key } from '../plugins/key.ts'
import { listIn } from '../plugins/values.ts'
import type { KeySet } from './common-keys.ts'
import { invalid } from './read-keys.ts'
import { topicPattern } from './topic-pattern.ts'

export interface TopicGroup {
  /** `include` and `exclude` are regular expressions that must match a topic's whole name. */
  readonly include: string
  readonly exclude: string
  /** -1 stands for the broker's default. */
  readonly partitions: number
  readonly replicationFactor: number
  /** The topic configs, which only the broker checks, when it creates a topic. */
  readonly configs: Config
}

interface ConfigReader {
  readonly problems: Problem[]
  take(prefix: string): Map<string, string>
  read(prefix: string, given: Map<string, string>, of: PluginDefinition, common: KeySet): Config
}

const MAX_GROUPS = 100
const DEFAULT = 'default'

const PATTERNS = [
  key('include', 'LIST', '', 'Patterns for the topics of this group.', { isPattern: true }),
  key('exclude', 'LIST', '', 'Patterns for those among them that are not.', { isPattern: true }),
]
const counts = (fallback: string | null): ConfigKey[] => [
  key('partitions', 'INT', fallback, "Of new topics. -1 for the broker's default.", { min: -1 }),
  key('replication.factor', 'INT', fallback, 'The same for their replicas.', {
    min: -1,
    max: 32_767,
  }),
]
const GROUP: PluginDefinition = {
  className: 'TopicCreationGroup',
  type: 'source',
  keys: [...counts(null), ...PATTERNS],
  check: (config) => [
    ...counts(null)
      .filter(({ name }) => config[name] === '0')
      .map(({ name }) => ({ key: name, message: 'Expected at least 1, or -1' })),
    ...PATTERNS.filter(({ name }) => topicPattern(anyOf(config[name])) === undefined).map(
      ({ name }) => ({ key: name, message: 'Expected regular expressions between commas' }),
    ),
  ],
}
const DEFAULT_GROUP: PluginDefinition = {
  ...GROUP,
  keys: counts('-1'),
  unsupported: { include: { only: '.*' }, exclude: { only: '' } },
}

/** The keys `topic.creation.default.*`, which every source has. */
export const OF_DEFAULT_GROUP = DEFAULT_GROUP.keys.map((each) => ({
  ...each,
  name: `topic.creation.${DEFAULT}.${each.name}`,
}))

/**
 * Returns the groups of `list` in order, and then the default group. As in Connect, a group
 * inherits only the partitions and the replication factor from the default group.
 */
export function readTopicGroups(list: string | undefined, reader: ConfigReader): TopicGroup[] {
  const names = [...new Set(listIn(list))].filter((name) => name !== DEFAULT)
  if (names.length > MAX_GROUPS) {
    const rule = `Expected at most ${MAX_GROUPS} names`
    reader.problems.push(invalid('topic.creation.groups', list ?? '', rule))
    return []
  }
  names.push(DEFAULT)
  // Longer names take their keys first, since the prefix of `a` also matches those of `a.b`.
  const longestFirst = names.toSorted((one, other) => other.length - one.length)
  const groups = new Map(longestFirst.map((name) => [name, readGroup(name, reader)]))
  return names.map((name) => {
    const own: Config = { ...groups.get(DEFAULT)?.own, ...groups.get(name)?.own }
    return {
      include: anyOf(own['include'] ?? '.*'),
      exclude: anyOf(own['exclude']),
      partitions: Number(own['partitions']),
      replicationFactor: Number(own['replication.factor']),
      configs: groups.get(name)?.configs ?? {},
    }
  })
}

/** Returns a lookup of a topic's group. It may be slow, so only a connector's process calls it. */
export function groupFinder(
  groups: readonly TopicGroup[],
): (topic: string) => TopicGroup | undefined {
  const patterns = groups.map(({ include, exclude }) => [include, exclude].map(topicPattern))
  return (topic) =>
    groups[
      patterns.findIndex(
        ([include, exclude]) => include?.matches(topic) && !exclude?.matches(topic),
      )
    ]
}

function readGroup(group: string, reader: ConfigReader): { own: Config; configs: Config } {
  const prefix = `topic.creation.${group}.`
  const given = reader.take(prefix)
  const configs = [...given].filter(([name]) => GROUP.keys.every((key) => key.name !== name))
  for (const [name] of configs) given.delete(name)
  return {
    own: reader.read(prefix, given, group === DEFAULT ? DEFAULT_GROUP : GROUP, { keys: [] }),
    configs: Object.fromEntries(configs.map(([name, value]) => [name, value.trim()])),
  }
}

function anyOf(list: string | undefined): string {
  return listIn(list).join('|')
}
