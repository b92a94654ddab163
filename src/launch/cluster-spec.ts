// The description of a cluster. Flags, variables, Compose files and the library all become one.
import type { QuotaEntityType } from '../client/quotas.ts'
import type { ScramPassword } from '../client/users.ts'
import type { BrokerConfig } from '../config/broker-config.ts'
import type { ClusterNode } from '../config/cluster-nodes.ts'
import type { Setting } from '../config/config-error.ts'
import type { TopicToCreate } from '../config/create-topics.ts'
import type { UserPassword } from '../config/users.ts'
import type { Acl } from '../security/acls/acl.ts'
import type { Service } from './table.ts'

export interface ClusterSpec {
  readonly entry: Entry
  /** The number of nodes, or nodes that have their addresses and settings, as a Compose file's do. */
  readonly nodes: number | readonly PlacedNode[]
  /** The id for a cluster that has no data yet. Default: a new one. */
  readonly clusterId?: string | undefined
  readonly host: string | undefined
  /** The port of the first node, or 0 for free ports. */
  readonly port: number | undefined
  readonly racks: readonly string[]
  /** The folder of the data. Without one, a node has what its key `log.dirs` names. */
  readonly dataDir: string | undefined
  readonly isInMemory: boolean
  readonly hasAdminPort?: boolean
  /** The certificate of the listeners for clients, if they are to have TLS. */
  readonly certificate: Certificate | undefined
  /** Whether clients log in. The users are among the settings. */
  readonly hasUsers: boolean
  readonly services: readonly { readonly service: Service; readonly source: string }[]
  /** Returns settings that depend on the listeners, and that all others override. */
  readonly fallbacks?: (configOf: () => BrokerConfig) => readonly Setting[]
  /** The defaults of the entry, which override those of the planner. */
  readonly defaults: readonly Setting[]
  /** What the user has set. Later settings override earlier ones. */
  readonly settings: readonly Setting[]
  readonly topics: readonly DeclaredTopic[]
  readonly scramUsers?: readonly ScramUser[]
  readonly rules?: AccessRules | undefined
  readonly init: InitAccess | undefined
}

export interface PlacedNode extends ClusterNode {
  /** The node's folder within `dataDir`, in place of the entry's. */
  readonly folder?: string | undefined
  /** The address for clients, unless the node serves none on this machine. */
  readonly bootstrapServer: string | undefined
  readonly settings: readonly Setting[]
}

/** A private key and its certificate, as PEM. */
export interface Certificate {
  readonly privateKey: string
  readonly certificate: string
}

export interface DeclaredTopic extends TopicToCreate {
  /** The number of replicas. Without it, or with -1, the topic gets the cluster's default. */
  readonly replicationFactor?: number
}

export interface ScramUser extends ScramPassword {
  readonly name: string
}

/** One limit of an entity. A null name stands for the default of the type. */
export interface DeclaredQuota {
  readonly entity: readonly { readonly type: QuotaEntityType; readonly name: string | null }[]
  readonly key: string
  readonly value: number
}

/** The ACLs and quotas that a cluster gets at its start. */
export interface AccessRules {
  readonly acls: readonly Acl[]
  readonly quotas: readonly DeclaredQuota[]
}

/** What an init file says about who may use the cluster, which decides about the listeners. */
export interface InitAccess {
  readonly users: readonly (UserPassword & { readonly place: string })[]
  readonly hasAcls: boolean
  /** Returns `others` and then the file's users. Throws if two passwords differ. */
  withUsers(others: readonly UserPassword[]): UserPassword[]
}

/** What the ways to start a cluster do differently, because programs and data rely on it. */
export interface Entry {
  /** The name by which messages cite a setting of the planner. */
  readonly name: string
  /** Whether a single node has a quorum too, and a folder of its own. */
  readonly isAlwaysCluster: boolean
  /** Whether all ports follow from the first one, and must be free. Otherwise only that one must. */
  readonly hasFixedPorts: boolean
  /**
   * Whether the listener for clients is named after its protocol, services get free ports, and the
   * data of a node lies directly in its folder.
   */
  readonly isLibrary: boolean
  /** The names of options, for advice. */
  readonly words: { readonly nodes: string; readonly dataDir: string }
}

const COMMAND = {
  isAlwaysCluster: false,
  hasFixedPorts: false,
  isLibrary: false,
  words: { nodes: '--nodes', dataDir: '--data-dir' },
}
const LIBRARY = {
  ...COMMAND,
  isLibrary: true,
  words: { nodes: 'brokers:', dataDir: 'storage.dir' },
}

export const ENTRIES = {
  serve: { ...COMMAND, name: 'ottla serve' },
  run: { ...COMMAND, name: 'ottla run' },
  cluster: { ...COMMAND, name: 'ottla cluster', isAlwaysCluster: true, hasFixedPorts: true },
  startBroker: { ...LIBRARY, name: 'startBroker' },
  startCluster: { ...LIBRARY, name: 'startCluster', isAlwaysCluster: true },
} as const satisfies Readonly<Record<string, Entry>>

/** Reports whether the only node is what its settings make it: alone, or part of any cluster. */
export function isSingle({ entry, nodes }: Pick<ClusterSpec, 'entry' | 'nodes'>): boolean {
  return nodes === 1 && !entry.isAlwaysCluster
}

/** A cluster cannot start as it is described. The message is meant for the user. */
export class StartRefused extends RangeError {}
