import { HIDDEN } from '../../base/secrets.ts'
import { type BrokerConfig, namesPath } from '../broker-config.ts'
import type { Setting } from '../config-error.ts'
import { applyingSettings } from '../stored-settings.ts'
import {
  isClusterWide,
  type NodeSettings,
  PROTOCOLS,
  SECRET_KEYS,
  settingOf,
  settingsOfConfig,
} from './node-settings.ts'
import { hasEffectOn, isRisk } from './risks.ts'

export interface Takeover {
  /** The values to store. They include those that the user has overridden for now. */
  readonly settings: readonly Setting[]
  /** The keys that the node cannot take over and has not been given, each with the reason. */
  readonly missing: readonly string[]
}

const BUCKET = 'ottla.remote.storage.url'
const BUCKET_SECRET = 'ottla.remote.storage.secret.access.key'
const OF_BUCKET = /^(ottla\.remote\.storage\.|remote\.log\.storage\.system\.enable$)/

/**
 * Decides which values a joining node takes over from `nodes`. A node that `hasData` takes none by
 * which it would delete more of them, or guard them less.
 */
export function takeoverOf(
  nodes: readonly NodeSettings[],
  config: BrokerConfig,
  hasData: boolean,
): Takeover {
  const own = settingsOfConfig(config)
  const keys = [...new Set(nodes.flatMap(({ given }) => [...given.keys()]))].sort()
  const found = keys.filter(isClusterWide).flatMap((key): Setting[] => {
    const node = nodeToFollow(key, nodes)
    const value = node.given.get(key)
    if (value === undefined || (hasData && isRisk(key, own, node))) return []
    return [{ key, value, source: `node ${node.nodeId}` }]
  })
  const needed = applyingSettings(found, config)
  const missing = needed.flatMap((setting) => {
    // The secret keys may also be in a file.
    const isGiven = setting.key === SECRET_KEYS && own.given.has(SECRET_KEYS)
    const obstacle = isGiven ? undefined : obstacleOf(setting)
    return obstacle === undefined ? [] : `${setting.key} (${obstacle})`
  })
  const takesBucket = needed.some(({ key }) => key === BUCKET)
  if (takesBucket && keys.includes(BUCKET_SECRET) && !own.given.has(BUCKET_SECRET)) {
    missing.push(`${BUCKET_SECRET} (a secret)`)
  }
  const lacksBucket = missing.some((text) => OF_BUCKET.test(text))
  const settings = found.filter(
    (each) => obstacleOf(each) === undefined && !(lacksBucket && OF_BUCKET.test(each.key)),
  )
  const taken = config.withDefaults(applyingSettings(settings, config))
  return { settings, missing: [...missing, ...missingProtocols(nodes, taken)] }
}

/**
 * Returns the node whose value for a key is taken over. If nodes differ, that is one which keeps
 * and guards the most, and else one of the majority.
 */
function nodeToFollow(key: string, nodes: readonly NodeSettings[]): NodeSettings {
  const affected = nodes.filter((node) => hasEffectOn(node, key))
  const all = affected.length > 0 ? affected : nodes
  const countOf = ({ given }: NodeSettings) =>
    all.filter((other) => other.given.get(key) === given.get(key)).length
  const ordered = all.toSorted((left, right) => countOf(right) - countOf(left))
  return ordered.find((node) => !all.some((other) => isRisk(key, other, node))) ?? ordered[0]!
}

function obstacleOf(setting: Setting): string | undefined {
  if (setting.value.includes(HIDDEN)) return 'a secret'
  return namesPath(setting) ? `a path on the machine of ${setting.source}` : undefined
}

/** Names the key for the listeners' security, if this node would be more open than the others. */
function missingProtocols(nodes: readonly NodeSettings[], config: BrokerConfig): string[] {
  // --user and --tls set the key too, but each says nothing about what the other one is for.
  const isChosen = config.isSet(PROTOCOLS) && !/^--(user|tls)$/.test(config.sourceOf(PROTOCOLS))
  const [other, own] = [nodeToFollow(PROTOCOLS, nodes), settingsOfConfig(config)]
  if (isChosen || !own.isBroker || !other.isBroker || !isRisk(PROTOCOLS, other, own)) return []
  const [there, here] = [other, own].map((node) => settingOf(node, PROTOCOLS))
  return [`${PROTOCOLS} (clients need ${there} on node ${other.nodeId}, but only ${here} here)`]
}
