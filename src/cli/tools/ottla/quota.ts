import { alterQuota, describeQuotas, type QuotaEntityType } from '../../../client/quotas.ts'
import type { OptionTable, ParsedOptions } from '../../parse-options.ts'
import { UsageError } from '../../usage-error.ts'
import { type ClientCommand, pairsOf } from './command.ts'
import { done, table } from './output.ts'

const ENTITY_OPTIONS = { user: 'user', client: 'client-id', ip: 'ip' } as const

const entityOptions = {
  user: {
    short: 'u',
    argument: 'USER',
    doc: 'a user, or "default" for users without their own quota',
  },
  client: { short: 'c', argument: 'ID', doc: 'a client id; can be combined with --user' },
  ip: { argument: 'ADDRESS', doc: 'an IP address' },
} as const satisfies OptionTable

export const command: ClientCommand = {
  examples: [
    ['ottla quota set -u shop producer_byte_rate=1048576', 'one MiB per second'],
    ['ottla quota list', ''],
  ],
  commands: {
    list: {
      words: '',
      wordCount: [0, 0],
      summary: 'list quotas',
      options: {},
      async run(client) {
        const kinds: QuotaEntityType[][] = [['user'], ['client-id'], ['user', 'client-id'], ['ip']]
        const found = await Promise.all(
          kinds.map((types) =>
            describeQuotas(client, new Map(types.map((type) => [type, undefined]))),
          ),
        )
        return table(
          ['for', 'limit', 'value'],
          found.flat().flatMap(({ entity, limits }) => {
            const whom = [...entity].map(([type, name]) => `${type} ${name ?? 'default'}`)
            return [...limits].map(([key, value]) => [whom.join(', '), key, value])
          }),
          'no quotas',
        )
      },
    },
    set: {
      words: 'LIMIT=N…',
      wordCount: [1, Infinity],
      summary:
        'set limits: producer_byte_rate, consumer_byte_rate, request_percentage, controller_mutation_rate, connection_creation_rate',
      options: entityOptions,
      async run(client, options) {
        const limits = new Map(
          [...pairsOf(options.words)].map(([key, text]): [string, number] => {
            const value = Number(text)
            if (text === '' || Number.isNaN(value)) {
              throw new UsageError(`${key} must be a number, not "${text}"`)
            }
            return [key, value]
          }),
        )
        await alterQuota(client, entityOf(options), limits)
        return done(`set ${[...limits.keys()].join(', ')}`)
      },
    },
    unset: {
      words: 'LIMIT…',
      wordCount: [1, Infinity],
      summary: 'remove limits',
      options: entityOptions,
      async run(client, options) {
        const limits = new Map(options.words.map((key) => [key, undefined]))
        await alterQuota(client, entityOf(options), limits)
        return done(`unset ${options.words.join(', ')}`)
      },
    },
  },
}

function entityOf(options: ParsedOptions): Map<QuotaEntityType, string | null> {
  const entity = new Map<QuotaEntityType, string | null>()
  for (const [option, type] of Object.entries(ENTITY_OPTIONS)) {
    const name = options.one(option)
    if (name !== undefined) entity.set(type, name === 'default' ? null : name)
  }
  if (entity.size > 0) return entity
  throw new UsageError('one of --user, --client and --ip is needed')
}
