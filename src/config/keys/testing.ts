import { didYouMean } from '../../base/nearest.ts'
import { CHAOS_KINDS } from '../chaos-kinds.ts'
import { CHECK_KINDS } from '../check-kinds.ts'
import { RELEASES } from '../like/releases.ts'
import type { BrokerKeyRows, KeyRow } from './row.ts'

/** Returns why a list of KIND or KIND:NAME is refused, if it is. */
function allowanceProblem(list: string): string | undefined {
  const known: readonly string[] = CHECK_KINDS
  const kinds = list.split(',').map((each) => each.trim().replace(/:[\s\S]+/, ''))
  const unknown = kinds.find((kind) => kind !== '' && !known.includes(kind))
  if (unknown === undefined) return undefined
  return `has an unknown kind${didYouMean(unknown, known, `; the kinds are ${known.join(', ')}`)}`
}

export const testingKeys = {
  'ottla.like': {
    type: 'string',
    scope: 'cluster',
    default: null,
    values: RELEASES,
    listedIfSet: true,
    doc: 'A release of Kafka whose APIs, defaults and refusals the broker takes on, like `--like`.',
  },
  'ottla.chaos': {
    type: 'boolean',
    scope: 'node',
    default: false,
    listedIfSet: true,
    doc: 'Whether clients meet rebalances, lost responses and moving leaders all the time, like `--chaos`. It is meant for tests.',
  },
  'ottla.chaos.seed': {
    type: 'int',
    scope: 'node',
    default: null,
    min: 0,
    listedIfSet: true,
    doc: 'The seed from which chaos takes its decisions, like `--seed`. Without it, each start draws a new one.',
  },
  'ottla.chaos.without': {
    type: 'list',
    scope: 'node',
    default: [],
    values: CHAOS_KINDS,
    mayBeEmpty: true,
    listedIfSet: true,
    doc: 'The kinds of events that chaos leaves out, like `--chaos-without`.',
  },
  'ottla.chaos.only': {
    type: 'list',
    scope: 'node',
    default: [],
    values: CHAOS_KINDS,
    mayBeEmpty: true,
    listedIfSet: true,
    doc: 'The only kinds of events that chaos has, like `--chaos-only`. It switches chaos on.',
  },
  'ottla.chaos.on': {
    type: 'list',
    scope: 'node',
    default: [],
    listedIfSet: true,
    doc: 'Patterns for the only groups, topics or client ids that chaos disturbs, like `--chaos-on`. It switches chaos on.',
  },
  'ottla.check': {
    type: 'boolean',
    scope: 'node',
    default: false,
    listedIfSet: true,
    doc: 'Whether the broker watches its clients, and reports at its stop what may hurt in production, like `--check`. It is meant for tests.',
  },
  'ottla.check.allow': {
    type: 'list',
    scope: 'node',
    default: [],
    check: allowanceProblem,
    listedIfSet: true,
    doc: 'The findings that fail nothing, as KIND or KIND:NAME, like `--check-allow`.',
  },
  'ottla.check.fail': {
    type: 'list',
    scope: 'node',
    default: [],
    check: allowanceProblem,
    listedIfSet: true,
    doc: 'The advice that fails the run, as KIND or KIND:NAME, like `--check-fail`.',
  },
  'ottla.check.json': {
    type: 'string',
    scope: 'node',
    default: null,
    listedIfSet: true,
    namesPath: true,
    doc: 'A file that gets the report of the check as JSON, like `--check-json`.',
  },
  'ottla.check.acls': {
    type: 'boolean',
    scope: 'node',
    default: false,
    listedIfSet: true,
    doc: 'Whether the report ends with the least ACLs that the clients needed, like `--check-acls`.',
  },
} as const satisfies BrokerKeyRows

export const testingTopicKeys = {
  'internal.segment.bytes': {
    type: 'int',
    default: null,
    min: 14,
    listedIfSet: true,
    doc: 'Replaces segment.bytes. Tests use it for small segments, which Kafka 4.1 and later refuse in segment.bytes.',
  },
} as const satisfies Record<string, KeyRow>
