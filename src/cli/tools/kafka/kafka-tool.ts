import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import type { ToolContext } from '../context.ts'

/** A program of Kafka's bin folder. Its file exports it as `command`. */
export interface KafkaTool {
  /** Arguments after the name of the tool, if it takes more than options. */
  readonly usage?: string
  readonly options: OptionTable
  /**
   * Whether the last value of a repeated option counts. In most of Kafka's tools, an option with
   * one value cannot be repeated.
   */
  readonly takesLastValue?: true
  /**
   * Throws `UsageError` for an invalid command line. All other errors are reported as `failure`
   * describes.
   */
  readonly run: (options: ParsedOptions, context: ToolContext) => Promise<void>
  /** The Java class that appears in the tool's log lines. */
  readonly className: string
  readonly failure: {
    /** The text that is printed before the reason of a failure. */
    readonly prefix: string | ((args: readonly string[]) => string)
    readonly to: 'output' | 'error'
    /** Whether the name of Java's exception precedes its message. */
    readonly namesException?: boolean | ((args: readonly string[]) => boolean)
    /** Default: 1. Some of Kafka's tools exit with 0 even after a failure. */
    readonly exitCode?: number
  }
}

export const connectionOptions = {
  'bootstrap-server': {
    argument: 'HOST:PORT,…',
    aliases: ['broker-list'],
    doc: 'brokers to connect to (default: KAFKA_BROKERS or localhost:9092)',
  },
  'command-config': {
    argument: 'FILE',
    doc: 'client properties: TLS, SASL, timeouts',
  },
  zookeeper: {
    argument: 'HOST:PORT',
    doc: 'accepted, without effect, for scripts from before Kafka 3',
  },
} as const satisfies OptionTable

/** The options of tools that can ask controllers, too. */
export const controllerOptions = {
  ...connectionOptions,
  'bootstrap-controller': {
    argument: 'HOST:PORT,…',
    doc: 'controllers to connect to, in place of brokers',
  },
} as const satisfies OptionTable

/** What a tool does for an option such as --list. */
export type Action = (
  client: KafkaClient,
  options: ParsedOptions,
  context: ToolContext,
) => Promise<void>

/** Returns the one of `names` that is given. Throws `UsageError` for none, and for several. */
export function chosenOption<Name extends string>(
  options: ParsedOptions,
  names: readonly Name[],
): Name {
  const [name, another] = names.filter((each) => options.has(each))
  if (name !== undefined && another === undefined) return name
  const flags = names.map((each) => `--${each}`)
  const last = flags.pop()
  const wanted = flags.length === 0 ? last : `exactly one of ${flags.join(', ')} and ${last}`
  throw new UsageError(`This command needs ${wanted}.`)
}

/**
 * Throws `UsageError` if both options of a pair are given. If one of them were ignored, the tool
 * could change or delete more than was meant.
 */
export function refuseTogether(
  options: ParsedOptions,
  pairs: readonly (readonly [option: string, other: string])[],
): void {
  const pair = pairs.find(([option, other]) => options.has(option) && options.has(other))
  if (pair === undefined) return
  throw new UsageError(`--${pair[0]} and --${pair[1]} do not go together. Remove one of them.`)
}

export function connect(options: ParsedOptions, context: ToolContext) {
  refuseTogether(options, [['bootstrap-controller', 'bootstrap-server']])
  const properties = context.properties(options.one('command-config'))
  const servers = options.one('bootstrap-controller') ?? options.one('bootstrap-server')
  return context.connect(servers, properties)
}
