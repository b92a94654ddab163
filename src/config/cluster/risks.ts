// The differences by which one node deletes more of a partition than another, or guards it less.
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../internal-topics.ts'
import { NO_LIMIT } from '../keys/row.ts'
import { type BrokerKey, brokerKeyRows } from '../keys.ts'
import { comparable } from './differences.ts'
import { baseKeyOf, MUTUAL_TLS, type NodeSettings, PROTOCOLS, settingOf } from './node-settings.ts'

type IsWorse = (before: string, after: string) => boolean

interface Rule {
  readonly isWorse: IsWorse
  /** The rule holds only if the node that has the partition has a value for this other key. */
  readonly needs?: BrokerKey
  /** The rule holds only for topics with this cleanup policy. */
  readonly policy?: 'delete' | 'compact'
  /** The rule holds only for this topic. */
  readonly topic?: string
}

const amountOf = (text: string) => (Number(text) < 0 ? NO_LIMIT : Math.min(Number(text), NO_LIMIT))
const isLower: IsWorse = (before, after) => amountOf(after) < amountOf(before)
const isOther: IsWorse = (before) => before !== ''
const becomes =
  (value: string): IsWorse =>
  (_, after) =>
    after === value
const hasMore =
  (separator: string): IsWorse =>
  (before, after) =>
    after !== '' && after.split(separator).some((each) => !before.split(separator).includes(each))

const WITH_LOGIN = ['SASL_PLAINTEXT', 'SASL_SSL', MUTUAL_TLS]
const WITH_TLS = ['SSL', 'SASL_SSL', MUTUAL_TLS]
const isMoreOpen: IsWorse = (before, after) =>
  [WITH_LOGIN, WITH_TLS].some((secured) => {
    const areAll = (protocols: string) => protocols.split(',').every((one) => secured.includes(one))
    return areAll(before) && !areAll(after)
  })

const AUTHORIZER = 'authorizer.class.name'
const DEVICES = 'ottla.mqtt.device.topics'
const BUCKET = 'ottla.remote.storage.url'

/** A rule is asked only if the two values differ. */
const RULES: Partial<Record<BrokerKey, Rule>> = {
  'log.retention.ms': { isWorse: isLower, policy: 'delete' },
  'log.retention.bytes': { isWorse: isLower, policy: 'delete' },
  'log.message.timestamp.type': { isWorse: becomes('CreateTime'), policy: 'delete' },
  'log.cleanup.policy': { isWorse: hasMore(',') },
  'log.cleaner.enable': { isWorse: becomes('true'), policy: 'compact' },
  'log.cleaner.delete.retention.ms': { isWorse: isLower, policy: 'compact' },
  'log.cleaner.min.compaction.lag.ms': { isWorse: isLower, policy: 'compact' },
  'offsets.retention.minutes': { isWorse: isLower, topic: OFFSETS_TOPIC },
  'transactional.id.expiration.ms': { isWorse: isLower, topic: TRANSACTIONS_TOPIC },
  'producer.id.expiration.ms': { isWorse: isLower },
  'ottla.storage': { isWorse: becomes('memory') },
  'ottla.flush.policy': { isWorse: becomes('os') },
  'min.insync.replicas': { isWorse: isLower },
  'unclean.leader.election.enable': { isWorse: becomes('true') },
  'remote.log.storage.system.enable': { isWorse: becomes('false') },
  [BUCKET]: { isWorse: isOther },
  'ottla.remote.storage.endpoint': { isWorse: () => true, needs: BUCKET },
  [PROTOCOLS]: { isWorse: isMoreOpen },
  [AUTHORIZER]: { isWorse: becomes('') },
  'super.users': { isWorse: hasMore(';'), needs: AUTHORIZER },
  'allow.everyone.if.no.acl.found': { isWorse: becomes('true'), needs: AUTHORIZER },
  'ssl.principal.mapping.rules': { isWorse: isOther, needs: AUTHORIZER },
  'ssl.client.auth': { isWorse: (before) => before === 'required' },
  'sasl.oauthbearer.jwks.endpoint.url': { isWorse: isOther },
  'sasl.oauthbearer.expected.issuer': { isWorse: isOther },
  'sasl.oauthbearer.expected.audience': { isWorse: isOther },
  'ottla.sasl.oauthbearer.unsecured': { isWorse: becomes('true') },
  'ottla.audit.log.enable': { isWorse: becomes('false') },
  [DEVICES]: { isWorse: isOther },
  'ottla.mqtt.topic': { isWorse: isOther, needs: DEVICES },
  'ottla.mqtt.routes': { isWorse: isOther, needs: DEVICES },
  'ottla.mqtt.unconfined.users': { isWorse: hasMore(';'), needs: DEVICES },
}

function ruleOf(name: string): Rule | undefined {
  const key = baseKeyOf(name)
  return key && RULES[key]
}

/** Reports whether the key has an effect on this node. `super.users` needs an authorizer for that. */
export function hasEffectOn(node: NodeSettings, name: string): boolean {
  const needed = ruleOf(name)?.needs
  return needed === undefined || settingOf(node, needed) !== ''
}

/** Reports whether, by this key, `to` deletes more than `from` or guards less. */
export function isRisk(name: string, from: NodeSettings, to: NodeSettings): boolean {
  const before = comparable(name, settingOf(from, name))
  const after = comparable(name, settingOf(to, name))
  return before !== after && hasEffectOn(from, name) && !!ruleOf(name)?.isWorse(before, after)
}

export function riskyKeys(from: NodeSettings, to: NodeSettings): string[] {
  const names = new Set([...from.values.keys(), ...to.values.keys()])
  return [...names].filter((name) => isRisk(name, from, to))
}

/** Reports whether a node's value for the key applies to a topic with these configs of its own. */
export function appliesToTopic(
  name: string,
  node: NodeSettings,
  topic: string,
  overrides: ReadonlyMap<string, string>,
): boolean {
  if (overrides.has(brokerKeyRows.get(name)?.topicKey ?? '')) return false
  const { policy = '', topic: only = topic } = ruleOf(name) ?? {}
  const policies = overrides.get('cleanup.policy') ?? settingOf(node, 'log.cleanup.policy')
  return only === topic && policies.includes(policy)
}
