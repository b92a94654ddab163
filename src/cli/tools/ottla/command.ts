import type { KafkaClient } from '../../../client/kafka-client.ts'
import { helpOption } from '../../help.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'
import { keyValues } from '../key-values.ts'
import type { Output } from './output.ts'

/** A command `ottla NOUN VERB`, or `ottla NOUN` if the verb is empty. */
export type Command = ClusterCommand | LocalCommand

interface CommandFacts {
  /** The arguments after the verb, such as `TOPIC…`. */
  readonly words: string
  readonly summary: string
  readonly options: OptionTable
  readonly wordCount: readonly [least: number, most: number]
  /** Further values of `--output`, which the command prints itself. */
  readonly formats?: readonly string[]
  /** True for a command that only programs call, and that the help does not list. */
  readonly isHidden?: true
}

/** A command that needs no cluster. */
interface LocalCommand extends CommandFacts {
  readonly runLocally: (options: ParsedOptions, context: ToolContext) => Promise<Output>
}

interface ClusterCommand extends CommandFacts {
  /** Resolves to undefined if the command has already printed its output. */
  readonly run: (
    client: KafkaClient,
    options: ParsedOptions,
    context: ToolContext,
  ) => Promise<Output | undefined>
}

/** What the file of a client command exports as `command`. */
export interface ClientCommand {
  /** The commands by verb. A command without verbs has the single key ''. */
  readonly commands: Readonly<Record<string, Command>>
  readonly examples: readonly (readonly [string, string])[]
}

export const localOptions = {
  output: { short: 'o', argument: 'FORMAT', doc: 'table or json (default: table)' },
  ...helpOption,
} as const satisfies OptionTable

export const clusterOptions = {
  brokers: {
    short: 'b',
    argument: 'HOST:PORT,…',
    aliases: ['bootstrap-server', 'broker-list'],
    doc: 'brokers to connect to (default: OTTLA_BROKERS, KAFKA_BROKERS or localhost:9092)',
  },
  'command-config': { argument: 'FILE', doc: 'client properties: TLS, SASL, timeouts' },
  property: {
    short: 'X',
    argument: 'KEY=VALUE',
    doc: 'a client property; repeatable',
  },
  ...localOptions,
} as const satisfies OptionTable

/** Returns the verbs that the help lists, with their commands. */
export function listedCommands({ commands }: ClientCommand): [verb: string, command: Command][] {
  return Object.entries(commands).filter(([, { isHidden }]) => !isHidden)
}

/** Returns the command's own options, followed by those that it shares with others. */
export function optionsOf(command: Command): OptionTable {
  const shared = 'runLocally' in command ? localOptions : clusterOptions
  return { ...command.options, ...shared, ...command.options }
}

export function connect(options: ParsedOptions, context: ToolContext): Promise<KafkaClient> {
  const file = options.one('command-config')
  const properties = context.properties(file, options.all('property'))
  return context.connect(options.one('brokers'), properties, { findsCluster: true, file })
}

export function pairsOf(words: readonly string[]): ReadonlyMap<string, string> {
  for (const word of words) {
    if (word.indexOf('=') < 1) throw new UsageError(`"${word}" is not of the form KEY=VALUE`)
  }
  return keyValues(words)
}

/** Returns the one option that was given. Throws `UsageError` unless it is exactly one. */
export function oneOf<Name extends string>(options: ParsedOptions, names: readonly Name[]): Name {
  const chosen = names.filter((name) => options.has(name))
  const [only] = chosen
  if (only !== undefined && chosen.length === 1) return only
  throw new UsageError(`exactly one of ${names.map((name) => `--${name}`).join(', ')} is needed`)
}

/** Parses the values of --partition. Returns undefined if there are none. */
export function partitionNumbers(values: readonly string[]): number[] | undefined {
  if (values.length === 0) return undefined
  const text = values.join()
  if (/^\d+(,\d+)*$/.test(text)) return [...new Set(text.split(',').map(Number))]
  throw new UsageError(`--partition must be numbers such as 0,1, not "${text}"`)
}
