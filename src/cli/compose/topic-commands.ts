// Stands in for kafka-topics and `rpk topic`. Each function throws `UsageError` where they fail.
import { topicKeyRows } from '../../config/keys.ts'
import { parseValue } from '../../config/value.ts'
import { type OptionTable, type ParsedOptions, parseOptions } from '../parse-options.ts'
import { UsageError } from '../usage-error.ts'
import type { Topic } from './broker-service.ts'
import type { ClusterSetup, SetupTopic } from './cluster-setup.ts'
import type { Notes } from './notes.ts'
import type { Answer } from './shell/script.ts'
import { UNKNOWN } from './shell/script.ts'

const TOPIC_NAME = /^(?!\.\.?$)[\w.-]{1,249}$/
/** The settings of topics that only some brokers have. */
const OF_VENDORS =
  /^(confluent|redpanda|remote|retention\.local|initial\.retention|write\.caching|message\.(format|downconversion))\b/
export const DONE: Answer = { output: '', status: 0 }
export const FAILED: Answer = { output: '', status: 1 }
/** The answer of a command that succeeds, and whose output is not known. */
export const OPAQUE: Answer = { output: `${UNKNOWN}\n`, status: 0 }

/** What a command acts on. */
export interface Target {
  readonly cluster: ClusterSetup
  readonly service: string
  readonly place: string
  readonly notes: Notes
}

/** Builds a table of options. In `p|partitions=`, the letter is a short name and `=` a value. */
export function optionTable(names: string): OptionTable {
  const entries = names.split(' ').map((word) => {
    const [name = '', short] = word.replace('=', '').split('|').reverse()
    return [
      name,
      { doc: '', ...(short && { short }), ...(word.endsWith('=') && { argument: 'X' }) },
    ]
  })
  return Object.fromEntries(entries)
}

export const OF_CONNECTION = 'bootstrap-server= bootstrap-controller= zookeeper= command-config='
const OPTIONS = optionTable(
  `${OF_CONNECTION} create list describe alter delete topic= partitions= replication-factor= config= delete-config= replica-assignment= if-not-exists if-exists exclude-internal force disable-rack-aware`,
)

export function kafkaTopics(args: readonly string[], target: Target): Answer {
  if (!args.some((word) => /^--?(cr|l|d|a)/.test(word))) {
    if (args.some((word) => /^--(help|version)$/.test(word))) return OPAQUE
    throw new UsageError('it has no action')
  }
  if (args.some((word) => /^--(under|unavailable|at-min|topics-with)/.test(word))) return OPAQUE
  const options = parseOptions(OPTIONS, args, { abbreviates: true })
  const { topics } = target.cluster
  const name = options.one('topic')
  if (options.has('create')) return create(options, target)
  // Kafka takes the name for a regular expression, of which only a list is understood here.
  const wanted = name?.split(/[,|]/)
  if (wanted?.some((each) => !TOPIC_NAME.test(each) && each !== '.*')) {
    if (options.has('list') || options.has('describe')) return OPAQUE
    throw new UsageError('its topic is a pattern')
  }
  const found = [...topics.values()]
    .filter((it) => wanted?.includes(it.name) !== false || name === '.*')
    .sort((one, other) => (one.name < other.name ? -1 : 1))
  if (options.has('list')) return printed(found.map((it) => it.name))
  if (name !== undefined && found.length === 0) {
    if (options.has('if-exists')) return DONE
    // Another service may create it in time, so the change must not get lost.
    if (options.has('alter')) throw new UsageError('no command has created its topic')
    return FAILED
  }
  if (options.has('describe')) return printed(found.flatMap(descriptionOf))
  options.required('topic')
  for (const topic of found) {
    if (options.has('delete')) topics.delete(topic.name)
    else {
      const partitionCount = options.number('partitions', 1)
      if (partitionCount !== undefined && partitionCount <= topic.partitionCount) return FAILED
      topics.set(topic.name, { ...topic, partitionCount: partitionCount ?? topic.partitionCount })
      alterTopic(topic.name, pairsOf(options.all('config')), options.all('delete-config'), target)
    }
  }
  return DONE
}

function create(options: ParsedOptions, target: Target): Answer {
  const assignment = options.one('replica-assignment')?.split(',')
  if (assignment)
    target.notes.list('topics whose replicas are placed freely', options.all('topic')[0]!)
  options.required('topic')
  const shape = {
    partitionCount: assignment?.length ?? countOf(options, 'partitions'),
    replicationFactor: assignment?.[0]?.split(':').length ?? countOf(options, 'replication-factor'),
  }
  const names = options.all('topic')
  if (names.length > 1) throw new UsageError('it has several topics')
  if (createTopics(names, shape, options.all('config'), target)) {
    return printed(names.map((name) => `Created topic ${name}.`))
  }
  const output = `Error while executing topic command : Topic '${names[0]}' already exists.\n`
  return options.has('if-not-exists') ? DONE : { output, status: 1 }
}

/** Answers `rpk topic VERB NAMES`. Returns undefined for a verb that is left out. */
export function rpkTopic(options: ParsedOptions, target: Target): Answer | undefined {
  const [, verb = '', ...names] = options.words
  const { topics } = target.cluster
  const areThere = names.every((name) => topics.has(name))
  if (verb === 'create') {
    if (names.length === 0) throw new UsageError('it names no topic')
    if (options.has('dry')) return OPAQUE
    const partitionCount = countOf(options, 'partitions')
    const shape = { partitionCount, replicationFactor: countOf(options, 'replicas') }
    const statusOf = (name: string) => (topics.has(name) ? 'TOPIC_ALREADY_EXISTS' : 'OK')
    const { output } = printed(['TOPIC  STATUS', ...names.map((it) => `${it}  ${statusOf(it)}`)])
    const areNew = createTopics(names, shape, options.all('topic-config'), target)
    return { output, status: areNew || options.has('if-not-exists') ? 0 : 1 }
  }
  if (verb === 'list' || verb === 'ls') {
    const rows = [...topics.values()]
      .filter(({ name }) => names.length === 0 || names.includes(name))
      .map((it) => [it.name, ...[it.partitionCount, it.replicationFactor].map(Math.abs)].join('  '))
    return printed(['NAME  PARTITIONS  REPLICAS', ...rows.sort()])
  }
  if (/^(describe|info|consume)$/.test(verb)) return areThere ? OPAQUE : FAILED
  if (!/^(delete|alter-config|add-partitions)$/.test(verb) || options.has('regex')) return undefined
  for (const topic of names.flatMap((name) => topics.get(name) ?? [])) {
    if (verb === 'delete') topics.delete(topic.name)
    else if (verb === 'alter-config') {
      alterTopic(topic.name, pairsOf(options.all('set')), options.all('delete'), target)
    } else {
      const partitionCount = Math.abs(topic.partitionCount) + options.requiredNumber('num', 1)
      topics.set(topic.name, { ...topic, partitionCount })
    }
  }
  if (areThere || verb === 'delete') return DONE
  throw new UsageError('no command has created its topic')
}

/** Sets and removes settings of a topic. */
export function alterTopic(
  name: string,
  added: readonly (readonly [string, string])[],
  deleted: readonly string[],
  { cluster: { topics }, notes }: Target,
): void {
  const topic = topics.get(name)
  if (topic === undefined) throw new UsageError('no command has created its topic')
  const configs = configsOf(added, notes)
  const kept = topic.configs.filter(
    (it) => !deleted.includes(it.name) && !configs.some(({ name }) => name === it.name),
  )
  topics.set(name, { ...topic, configs: [...kept, ...configs] })
}

/** Returns whether all topics were new. */
function createTopics(
  names: readonly string[],
  shape: Pick<Topic, 'partitionCount' | 'replicationFactor'>,
  pairs: readonly string[],
  { cluster, service: origin, notes }: Target,
): boolean {
  if (!names.every((name) => TOPIC_NAME.test(name))) throw new UsageError('its name is not valid')
  const configs = configsOf(pairsOf(pairs), notes)
  return !names.map((name) => cluster.addTopic({ name, configs, origin, ...shape })).includes(false)
}

function countOf(options: ParsedOptions, name: string): number {
  const count = options.number(name, -1) ?? -1
  if (count === 0) throw new UsageError(`--${name} must be at least 1`)
  return count
}

function pairsOf(texts: readonly string[]): (readonly [string, string])[] {
  return texts.map((text) => {
    const [name = ''] = text.split(/[=:]/, 1)
    return [name.trim(), text.slice(name.length + 1).trim()]
  })
}

function configsOf(pairs: readonly (readonly [string, string])[], notes: Notes): Topic['configs'] {
  return [...new Map(pairs)].flatMap(([name, value]) => {
    const row = name === 'remote.storage.enable' ? undefined : topicKeyRows.get(name)
    const parsed = row && parseValue(row, value)
    if (parsed === undefined && !OF_VENDORS.test(name))
      throw new UsageError(`${name} is no setting of a topic`)
    if (parsed === undefined) notes.leaveOut('settings', name)
    else if ('reason' in parsed) throw new UsageError(`${name}=${value} ${parsed.reason}`)
    return parsed === undefined ? [] : { name, value }
  })
}

function descriptionOf({ name, partitionCount, replicationFactor, configs }: SetupTopic): string[] {
  const [partitions, replicas] = [partitionCount, replicationFactor].map(Math.abs)
  const settings = configs.map((it) => `${it.name}=${it.value}`).join(',')
  return [
    `Topic: ${name}\tTopicId: ${'A'.repeat(22)}\tPartitionCount: ${partitions}\tReplicationFactor: ${replicas}\tConfigs: ${settings}`,
    ...Array.from(
      { length: Math.min(partitions!, 1_000) },
      (_, index) => `\tTopic: ${name}\tPartition: ${index}\tLeader: 1\tReplicas: 1\tIsr: 1`,
    ),
  ]
}

function printed(lines: readonly string[]): Answer {
  return { output: lines.map((line) => `${line}\n`).join(''), status: 0 }
}
