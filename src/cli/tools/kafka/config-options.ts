// Reads the options of kafka-configs, for the tool and for the scripts of Compose files.
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'

export const configOptions = {
  describe: { doc: 'show configurations' },
  alter: { doc: 'change configurations' },
  'entity-type': {
    argument: 'KIND',
    doc: 'topics, brokers, broker-loggers, groups, client-metrics, users, clients or ips; users and clients can be combined',
  },
  'entity-name': {
    argument: 'NAME',
    doc: 'the name of the entity; without it, all are described',
  },
  'entity-default': { doc: 'the default for entities of this type' },
  topic: { argument: 'NAME', doc: 'short for --entity-type topics --entity-name NAME' },
  broker: { argument: 'ID', doc: 'the same for a broker' },
  'broker-logger': { argument: 'ID', doc: 'the same for the loggers of a broker' },
  group: { argument: 'ID', doc: 'the same for a group' },
  'client-metrics': { argument: 'NAME', doc: 'the same for a subscription to client metrics' },
  user: { argument: 'NAME', doc: 'the same for a user' },
  client: { argument: 'ID', doc: 'the same for a client id' },
  ip: { argument: 'ADDRESS', doc: 'the same for an IP address' },
  'broker-defaults': { doc: 'short for --entity-type brokers --entity-default' },
  'user-defaults': { doc: 'the same for users' },
  'client-defaults': { doc: 'the same for client ids' },
  'ip-defaults': { doc: 'the same for IP addresses' },
  'add-config': {
    argument: 'KEY=VALUE,…',
    doc:
      'set these; values with commas are enclosed in brackets. Users: SCRAM-SHA-512=[password=P], ' +
      'SCRAM-SHA-256=…; users and clients: producer_byte_rate, consumer_byte_rate, request_percentage, …',
  },
  'add-config-file': { argument: 'FILE', doc: 'set the properties in this file' },
  'delete-config': { argument: 'KEY,…', doc: 'reset these to their defaults' },
  all: { doc: 'describe all configurations, including defaults' },
  force: { doc: 'accepted, without effect' },
} as const satisfies OptionTable

const KINDS = [
  ...['topics', 'brokers', 'broker-loggers', 'groups', 'client-metrics'],
  ...['clients', 'users', 'ips'],
] as const

export interface Entity {
  readonly kind: (typeof KINDS)[number]
  readonly name: string | undefined
}

export function entitiesOf(options: ParsedOptions): Entity[] {
  const optionOf = (kind: Entity['kind']) => (kind === 'client-metrics' ? kind : kind.slice(0, -1))
  const short = [
    ...KINDS.filter((kind) => options.has(optionOf(kind))).map((kind) => ({
      kind,
      name: options.one(optionOf(kind)),
    })),
    ...KINDS.filter((kind) => options.has(`${optionOf(kind)}-defaults`)).map((kind) => ({
      kind,
      name: '',
    })),
  ]
  // Names and types are matched in the order in which they were given.
  const names = [...options.all('entity-name')]
  const ordered = options.order.flatMap((option) => {
    if (option === 'entity-default') return ['']
    return option === 'entity-name' ? [names.shift()] : []
  })
  const long = options.all('entity-type').map((word, index): Entity => {
    const kind = KINDS.find((each) => each === word)
    if (kind !== undefined) return { kind, name: ordered[index] }
    throw new UsageError(`--entity-type must be one of ${KINDS.join(', ')}, not "${word}"`)
  })
  if (short.length > 0 && long.length + ordered.length > 0) {
    throw new UsageError(
      'Name the entities either with --entity-type, or with short options such as --topic, but not in both ways.',
    )
  }
  const entities = [...short, ...long]
  if (entities.length === 0) {
    throw new UsageError(
      'Say whose configuration is meant, with --entity-type or a short option such as --topic.',
    )
  }
  if (ordered.length > long.length) {
    throw new UsageError(
      'Each --entity-name and --entity-default needs an --entity-type of its own.',
    )
  }
  if (new Set(entities.map(({ kind }) => kind)).size < entities.length) {
    throw new UsageError('Each entity type can be specified only once')
  }
  for (const { kind, name = '' } of entities) {
    if (!kind.startsWith('broker') || /^\d*$/.test(name)) continue
    throw new UsageError(`The entity name for ${kind} must be a broker id, not "${name}"`)
  }
  return entities
}

/** Parses `a=1,b=[2,3]`. Throws `UsageError`. */
export function addedConfigs(text: string): [string, string][] {
  // No argument has a NUL, so it can stand for the commas outside of brackets.
  const marked = text.replace(/[^[\]]+\]?/g, (part) =>
    part.endsWith(']') ? part : part.replaceAll(',', '\0'),
  )
  return marked.split('\0').map((pair) => {
    const equals = pair.indexOf('=')
    if (equals < 1) {
      throw new UsageError(
        '--add-config takes KEY=VALUE pairs with commas between them. Put a value that has commas in brackets.',
      )
    }
    const value = pair.slice(equals + 1).trim()
    return [pair.slice(0, equals).trim(), value.replace(/^\[(.*)\]$/s, '$1')]
  })
}
