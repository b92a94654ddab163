import { nounFor } from '../../base/plural.ts'
import { HIDDEN } from '../../base/secrets.ts'
import { namesPath } from '../broker-config.ts'
import {
  baseKeyOf,
  isClusterWide,
  JAAS_USERS,
  type NodeSettings,
  PROTOCOLS,
  settingOf,
} from './node-settings.ts'

/** A key in which nodes differ, with the nodes that have each value. */
export interface Difference {
  readonly key: string
  readonly values: readonly { readonly value: string; readonly nodeIds: readonly number[] }[]
}

const STORAGE = 'ottla.storage'
/** These keys belong to a node, but are compared among the nodes that tell their values. */
const OF_NODES: readonly string[] = [PROTOCOLS, JAAS_USERS, STORAGE]
/** The keys that matter on a node which is only a controller, and often has few other settings. */
const OF_CONTROLLERS: readonly string[] = [
  'authorizer.class.name',
  'super.users',
  'allow.everyone.if.no.acl.found',
  'delegation.token.secret.key',
  'delete.topic.enable',
  'unclean.leader.election.enable',
  'ottla.audit.log.enable',
]
/** The keys whose values are lists in which the order has no meaning. */
const UNORDERED = /\.users$|\.enabled\.(mechanisms|protocols)$|cleanup\.policy$|\.allowed\./

/** Returns the keys in which these nodes should agree and do not, sorted by name. */
export function differencesOf(nodes: readonly NodeSettings[]): Difference[] {
  const sorted = nodes.toSorted((left, right) => left.nodeId - right.nodeId)
  const names = new Set(nodes.flatMap(({ given }) => [...given.keys()]))
  return [...names].sort().flatMap((key) => {
    if (!isClusterWide(key) && !OF_NODES.includes(key)) return []
    const compared = sorted
      .filter(({ isBroker }) => isBroker || OF_CONTROLLERS.includes(key))
      .filter(({ values }) => isClusterWide(key) || key === STORAGE || values.has(key))
    const texts = compared.map((node) => comparable(key, settingOf(node, key)))
    const groups = Map.groupBy([...compared.keys()], (at) => shown(texts[at] ?? '', texts))
    const values = [...groups].map(([value, places]) => {
      return { value, nodeIds: places.map((at) => compared[at]!.nodeId) }
    })
    return values.length > 1 ? { key, values } : []
  })
}

/** Returns a text that is the same for values with the same meaning. */
export function comparable(name: string, value: string): string {
  const key = baseKeyOf(name) ?? name
  // Machines may mount one folder in different places.
  if (namesPath({ key, value, source: '' })) return 'a path of the machine'
  if (!UNORDERED.test(key)) return value
  const separator = key.endsWith('.users') ? ';' : ','
  const elements = value.split(separator).flatMap((each) => each.trim() || [])
  return [...new Set(elements)].sort().join(separator)
}

/** Numbers the secrets by their digests. One without a digest is taken to equal the first. */
function shown(text: string, all: readonly string[]): string {
  if (!text.startsWith(HIDDEN)) return text
  const digests = [...new Set(all.filter((each) => each.startsWith(HIDDEN) && each !== HIDDEN))]
  return digests.length < 2 ? HIDDEN : `[secret ${Math.max(0, digests.indexOf(text)) + 1}]`
}

/** Returns a text such as `-1 on nodes 0, 1; 604800000 on node 2`. */
export function valuesText({ values }: Difference): string {
  const parts = values.map(({ value, nodeIds }) => {
    return `${value || 'unset'} on ${nounFor(nodeIds.length, 'node')} ${nodeIds.join(', ')}`
  })
  return parts.join('; ')
}
