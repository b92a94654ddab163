import { withoutPasswords } from '../../../base/secrets.ts'
import {
  alterConfigs,
  type ConfigResource,
  ConfigSource,
  describeConfigs,
  ResourceType,
} from '../../../client/configs.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import { withMilliseconds } from '../../../config/with-milliseconds.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { type ClientCommand, pairsOf } from './command.ts'
import { done, table } from './output.ts'
import { hintAtPartitioner } from './partitioner-hint.ts'

const ENABLE = 'errors.deadletterqueue.group.enable'

const resourceOptions = {
  topic: { short: 't', argument: 'TOPIC', doc: 'a topic' },
  broker: { argument: 'ID', doc: 'a single broker' },
  group: { short: 'g', argument: 'GROUP', doc: 'a group' },
} as const satisfies OptionTable

export const command: ClientCommand = {
  examples: [
    ['ottla config get -t orders', 'the settings of the topic itself'],
    ['ottla config get -t orders --all', 'its complete configuration'],
    ['ottla config set log.retention.ms=12h', 'for all brokers; keys in ms take 30s, 10m, 7d'],
    ['ottla config keys retention', 'explain configuration keys'],
  ],
  commands: {
    get: {
      words: '[KEY…]',
      wordCount: [0, Infinity],
      summary: 'show the configuration of a topic, broker or group (default: of all brokers)',
      options: { ...resourceOptions, all: { short: 'a', doc: 'include default values' } },
      async run(client, options) {
        const resource = resourceOf(options)
        const [entries = []] = await describeConfigs(client, [resource])
        const wanted = new Set(options.words)
        const shown = entries
          .filter(({ name, configSource }) =>
            wanted.size > 0 ? wanted.has(name) : options.has('all') || SET.has(configSource),
          )
          .sort((left, right) => (left.name < right.name ? -1 : 1))
        return table(
          ['key', 'value', 'from'],
          shown.map(({ name, value, isSensitive, configSource }) => [
            name,
            isSensitive ? 'hidden' : value && withoutPasswords(value),
            ORIGINS.get(configSource) ?? 'default',
          ]),
          // The settings for all brokers have no defaults: each broker has its own.
          resource.name === ''
            ? 'nothing was set for all brokers; --broker ID --all shows the values of one broker'
            : 'nothing was set',
        )
      },
    },
    set: {
      words: 'KEY=VALUE…',
      wordCount: [1, Infinity],
      summary: 'change configuration, without a restart',
      options: resourceOptions,
      async run(client, options, context) {
        const pairs = [...withMilliseconds(pairsOf(options.words))]
        const changes = pairs.map(([name, value]) => ({ name, operation: 'set' as const, value }))
        await alterConfigs(client, resourceOf(options), changes)
        hintAtPartitioner(context, new Map(pairs))
        await hintAtDeadLetters(client, context, new Map(pairs))
        return done(`set ${pairs.map(([name]) => name).join(', ')}`)
      },
    },
    unset: {
      words: 'KEY…',
      wordCount: [1, Infinity],
      summary: 'reset configuration to its default',
      options: resourceOptions,
      async run(client, options) {
        const changes = options.words.map((name) => ({ name, operation: 'delete' as const }))
        await alterConfigs(client, resourceOf(options), changes)
        return done(`unset ${options.words.join(', ')}`)
      },
    },
  },
}

const SET: ReadonlySet<number> = new Set([
  ConfigSource.dynamicTopic,
  ConfigSource.dynamicBroker,
  ConfigSource.dynamicDefaultBroker,
  ConfigSource.group,
])

const ORIGINS: ReadonlyMap<number, string> = new Map([
  [ConfigSource.dynamicTopic, 'topic'],
  [ConfigSource.dynamicBroker, 'broker'],
  [ConfigSource.dynamicDefaultBroker, 'all brokers'],
  [ConfigSource.staticBroker, 'start of the broker'],
  [ConfigSource.group, 'group'],
])

function resourceOf(options: ParsedOptions): ConfigResource {
  const named = [
    { type: ResourceType.topic, name: options.one('topic') },
    { type: ResourceType.broker, name: options.one('broker') },
    { type: ResourceType.group, name: options.one('group') },
  ].flatMap(({ type, name }) => (name === undefined ? [] : [{ type, name }]))
  const [only = { type: ResourceType.broker, name: '' }] = named
  if (named.length <= 1) return only
  throw new UsageError('only one of --topic, --broker and --group is allowed')
}

/** A broker accepts any name, and records then wait until that topic takes dead letters. */
async function hintAtDeadLetters(
  client: KafkaClient,
  { complain }: ToolContext,
  configs: ReadonlyMap<string, string>,
): Promise<void> {
  const name = configs.get('errors.deadletterqueue.topic.name')
  if (!name) return
  // The config has been changed already, so a failed check only causes the warning.
  const [entries = []] = await describeConfigs(client, [{ type: ResourceType.topic, name }]).catch(
    () => [],
  )
  if (entries.find((each) => each.name === ENABLE)?.value?.toLowerCase() === 'true') return
  complain(`warning: rejected records wait until the topic ${name} exists with ${ENABLE}=true`)
}
