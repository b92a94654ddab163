// Finds out which brokers of a file belong together, and gives each its id and its roles.
import { createHash } from 'node:crypto'
import { isLoopback } from '../../base/loopback.ts'
import { hasRole } from '../../config/node-roles.ts'
import { type BrokerService, hostsIn } from './broker-service.ts'
import { refusal } from './values.ts'

export interface Member extends BrokerService {
  readonly id: number
  readonly isBroker: boolean
  readonly isController: boolean
}

/** Groups the services into clusters, in the order of the file. Throws `UsageError`. */
export function clustersOf(services: readonly BrokerService[]): Member[][] {
  const labels = new Map(services.map((service, index) => [service, index]))
  for (const one of services) {
    for (const other of services.filter((each) => isLinked(one, each, services))) {
      const [from, to] = [labels.get(other), labels.get(one)!]
      for (const [each, label] of labels) if (label === from) labels.set(each, to)
    }
  }
  return [...Map.groupBy(services, (service) => labels.get(service)).values()].map(membersOf)
}

/** Returns the cluster's id in the file, or else one that its nodes determine. */
export function clusterIdOf(members: readonly Member[]): string {
  const given = members
    .map(({ config }) => config.get('ottla.cluster.id') ?? config.get('ottla.new.cluster.id'))
    .find(Boolean)
  const nodes = members.map(({ id, isController }) => `${id} ${isController}`).sort()
  return given ?? createHash('sha256').update(nodes.join()).digest('base64url').slice(0, 22)
}

/** Reports whether a client that is given these hosts reaches the cluster. */
export function isAt(members: readonly Member[], hosts: readonly string[]): boolean {
  return members.some(({ container, zooKeeper = '' }) =>
    hosts.some((host) => container.hostNames.has(host) || hostsIn(zooKeeper).includes(host)),
  )
}

/** Reports whether `one` would look for `other`, to form a cluster with it. */
function isLinked(one: BrokerService, other: BrokerService, all: readonly BrokerService[]) {
  const theirs = zooKeepersOf(other)
  if (one.zooKeeper !== undefined) return zooKeepersOf(one).some((it) => theirs.includes(it))
  const { config } = one
  const servers = config.get('controller.quorum.bootstrap.servers').join()
  const hosts = [...one.seeds, ...hostsIn(servers)]
  const voters = config.get('controller.quorum.voters')
  const others = voters.filter((voter) => Number.parseInt(voter, 10) !== config.get('node.id'))
  hosts.push(...hostsIn(others.map((voter) => voter.slice(voter.indexOf('@') + 1)).join()))
  if (hosts.some((host) => other.container.hostNames.has(host))) return true
  // Addresses that name no service lead to the nodes that have the same ones.
  const isKnown = hosts.some((host) => all.some(({ container }) => container.hostNames.has(host)))
  const isOwn = others.length === 0 && hosts.every(isLoopback) && !isOnHost(one)
  const quorumOf = ({ config, seeds }: BrokerService) =>
    [
      config.get('controller.quorum.voters'),
      config.get('controller.quorum.bootstrap.servers'),
      seeds,
    ].join()
  return hosts.length > 0 && !isKnown && !isOwn && quorumOf(one) === quorumOf(other)
}

/** Returns each address of the broker's ZooKeeper, with the path below which the cluster is. */
function zooKeepersOf(service: BrokerService): string[] {
  const [servers = '', ...path] = service.zooKeeper?.toLowerCase().split('/') ?? []
  return hostsIn(servers)
    .filter((host) => !isLoopback(host) || isOnHost(service))
    .map((host) => [host, ...path].join('/'))
}

export function isOnHost({ container }: Pick<BrokerService, 'container'>): boolean {
  return (container.field('network_mode') ?? container.field('net')) === 'host'
}

function membersOf(services: readonly BrokerService[]): Member[] {
  const owners = new Map<number, string>()
  for (const { config, container } of services.filter(({ config }) => config.isSet('node.id'))) {
    const id = config.get('node.id')
    if (owners.has(id)) {
      const cause = `${container.name} has the id ${id}, like ${owners.get(id)} of its cluster`
      throw refusal(container.place, cause)
    }
    owners.set(id, container.name)
  }
  const lacksController = !services.some(({ config }) => hasRole(config, 'controller'))
  return services.map((service) => {
    const { config, firstId, container } = service
    let id = config.isSet('node.id') ? config.get('node.id') : firstId
    while ((owners.get(id) ?? container.name) !== container.name) id++
    owners.set(id, container.name)
    const isController = lacksController || hasRole(config, 'controller')
    return { id, isBroker: hasRole(config, 'broker'), isController, ...service }
  })
}
