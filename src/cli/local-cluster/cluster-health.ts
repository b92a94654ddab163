import { countWithNoun } from '../../base/plural.ts'
import type { NodeState } from '../../launch/node-actions.ts'
import type { ServiceUrls } from '../../launch/table.ts'
import type { ClusterStatus, NodeStatus } from './cluster-status.ts'
import type { NodeView } from './node-process.ts'

/**
 * What `ottla cluster status` reports. With `-o json` it is printed as it is, so fields may be
 * added but not changed.
 */
export interface ClusterHealth {
  /**
   * `degraded`: every partition has a leader, but a node or a replica is missing. `unavailable`:
   * clients get errors.
   */
  readonly health: 'healthy' | 'degraded' | 'unavailable'
  /** The reasons why the cluster is not healthy, the gravest first. */
  readonly reasons: readonly string[]
  readonly controllerId: number | null
  readonly brokers: { readonly total: number; readonly inService: number }
  /** The number of topics, or null while no node can tell. */
  readonly topics: number | null
  readonly partitions: PartitionCounts | null
  readonly nodes: readonly NodeHealth[]
}

export interface PartitionCounts {
  readonly total: number
  readonly withoutLeader: number
  readonly underReplicated: number
}

export interface NodeHealth {
  readonly id: number
  readonly address: string
  readonly rack: string | null
  /** `joined` and `fenced` are for brokers that came with `--join`, and have no supervisor. */
  readonly state: NodeState | 'joined' | 'fenced'
  readonly pid: number | null
  readonly inService: boolean
  /** The number of partitions that the node leads. */
  readonly leads: number
  /** The URLs of the node's services by name, if it has any. */
  readonly services?: ServiceUrls
}

/**
 * Computes the cluster's health. The supervisor's knowledge of its nodes overrules the metadata,
 * which changes only while there is a controller, and only some time after a failure.
 */
export function healthOf(status: ClusterStatus): ClusterHealth {
  const { view } = status
  const noQuorum = whyNoQuorum(status)
  const nodes = nodesOf(status, noQuorum === undefined)
  const brokers = nodes.filter(
    ({ id }) => status.nodes.find((it) => it.id === id)?.isBroker ?? true,
  )
  const serving = new Set(brokers.filter(({ inService }) => inService).map(({ id }) => id))
  const partitions = view === undefined ? null : partitionsOf(view, serving)
  const { controllerId = -1 } = view ?? {}
  const hasController = noQuorum === undefined && controllerId !== -1 && isUp(status, controllerId)
  const { withoutLeader = 0, underReplicated = 0 } = partitions ?? {}
  const grave = [
    ...(hasController ? [] : [noQuorum ?? 'no controller: none has been elected yet']),
    ...(withoutLeader === 0
      ? []
      : [`${countWithNoun(withoutLeader, 'partition')} without a leader`]),
  ]
  const slight = [
    ...status.nodes.flatMap(whyNotInService),
    ...nodes.filter(({ state }) => state === 'fenced').map(({ id }) => `node ${id} is fenced`),
    ...(underReplicated === 0
      ? []
      : [`${countWithNoun(underReplicated, 'partition')} under-replicated`]),
  ]
  const ifAvailable = slight.length === 0 ? 'healthy' : 'degraded'
  return {
    health: grave.length === 0 && serving.size > 0 ? ifAvailable : 'unavailable',
    reasons: [...grave, ...slight],
    controllerId: hasController ? controllerId : null,
    brokers: { total: brokers.length, inService: serving.size },
    topics: view?.topics ?? null,
    partitions,
    nodes,
  }
}

function whyNoQuorum(status: ClusterStatus): string | undefined {
  const { nodes, view } = status
  if (nodes.every(({ state }) => state === 'stopped')) return 'no node is running'
  const voters = view?.voters ?? nodes.map(({ id }) => id)
  const up = voters.filter((id) => isUp(status, id)).length
  const majority = Math.floor(voters.length / 2) + 1
  if (up >= majority) return undefined
  return `no quorum: ${up} of ${countWithNoun(voters.length, 'controller')} up, ${majority} needed`
}

/** Reports whether a node may take part in the quorum. An unsupervised one is assumed to be up. */
function isUp({ nodes }: ClusterStatus, id: number): boolean {
  const { state = 'running', isSilent = false } = nodes.find((node) => node.id === id) ?? {}
  return (state === 'running' && !isSilent) || state === 'starting'
}

function whyNotInService(node: NodeStatus): readonly string[] {
  const { id, state, waitsFor, whyNotReady, isSilent } = node
  if (isSilent) return [`node ${id} does not answer`]
  if (waitsFor !== '') return [`node ${id} waits for ${waitsFor}`]
  if (state !== 'running') return [`node ${id} is ${state}`]
  return whyNotReady.slice(0, 1).map((reason) => `node ${id}: ${reason}`)
}

function nodesOf({ nodes, view }: ClusterStatus, hasQuorum: boolean): NodeHealth[] {
  const serviceOf = (id: number, isReady: boolean) => {
    const inService = hasQuorum && isReady
    return { inService, leads: inService ? (view?.leading[id] ?? 0) : 0 }
  }
  const own = nodes.map((node): NodeHealth => {
    const { id, address, rack = null, state, pid = null, serviceUrls = {} } = node
    const services = Object.keys(serviceUrls).length === 0 ? {} : { services: serviceUrls }
    return {
      id,
      address,
      rack,
      state,
      pid,
      ...serviceOf(id, whyNotInService(node).length === 0),
      ...services,
    }
  })
  const joined = (view?.brokers ?? [])
    .filter(({ id }) => !nodes.some((node) => node.id === id))
    .map(({ id, address, rack, isFenced }): NodeHealth => {
      const state = isFenced ? 'fenced' : 'joined'
      return {
        id,
        address,
        rack,
        state,
        pid: null,
        ...serviceOf(id, !isFenced && view?.controllerId !== -1),
      }
    })
  return [...own, ...joined]
}

function partitionsOf(view: NodeView, serving: ReadonlySet<number>): PartitionCounts {
  const { partitions: total, leading, inSync } = view
  const countServed = (counts: Readonly<Record<string, number>>) =>
    Object.entries(counts)
      .filter(([ids]) => ids.split(',').every((id) => serving.has(Number(id))))
      .reduce((sum, [, count]) => sum + count, 0)
  return {
    total,
    withoutLeader: total - countServed(leading),
    underReplicated: total - countServed(inSync),
  }
}
