// Gives the listeners of a node the TLS, the users and the ACLs that its cluster is to have.
import type { BrokerConfig } from '../config/broker-config.ts'
import { NODE_USER } from '../config/cluster-nodes.ts'
import type { Setting } from '../config/config-error.ts'
import {
  hasChosenProtocol,
  type ListenerConfig,
  listenersOf,
  nodeListeners,
  type SecurityProtocol,
  usesSasl,
  usesTls,
} from '../config/listeners.ts'
import { isAlone } from '../config/node-roles.ts'
import { userSettings, usersOf } from '../config/users.ts'
import {
  type ClusterSpec,
  ENTRIES,
  type InitAccess,
  isSingle,
  StartRefused,
} from './cluster-spec.ts'
import { runLoginSettings } from './run-login.ts'

const AUTHORIZER = 'authorizer.class.name'
const PROTOCOLS = 'listener.security.protocol.map'
const HTTPS = 'ottla.loopback.https.enable'
const USERS = 'ottla.sasl.users'

/** A step returns further settings for the configuration that the steps before it have left. */
type Step = (config: BrokerConfig) => Setting[]

export function securedBy(spec: ClusterSpec): Step[] {
  const { entry, hasUsers, certificate, init } = spec
  const steps: Step[] = []
  // The library's listener has its protocol from its name, and the users of its init file already.
  if (!entry.isLibrary) {
    const place = init?.users[0]?.place
    if (init !== undefined && place !== undefined) steps.push((it) => withUsers(it, init, place))
    if (hasUsers || place !== undefined) steps.push((it) => authenticated(it, place ?? '--user'))
    // Nodes that start together do not trust the certificate, and talk only on loopback.
    if (certificate !== undefined) steps.push((it) => encrypted(it, isSingle(spec)))
  }
  if (certificate !== undefined) {
    const source = entry.isLibrary ? entry.name : '--tls'
    steps.push((config) => (config.isSet(HTTPS) ? [] : [{ key: HTTPS, value: 'false', source }]))
    steps.push((config) =>
      entry.isLibrary && config.isSet('ssl.keystore.key')
        ? []
        : [
            { key: 'ssl.keystore.key', value: certificate.privateKey, source },
            { key: 'ssl.keystore.certificate.chain', value: certificate.certificate, source },
          ],
    )
  }
  if (init?.hasAcls) steps.push(withAuthorizer)
  if (!isSingle(spec)) steps.push(withNodesAsSuperUsers)
  if (entry.isLibrary || entry === ENTRIES.run) steps.push((it) => runLoginSettings(it, entry.name))
  return steps
}

/** Adds the users of an init file, as if `--user` had named them. */
function withUsers(config: BrokerConfig, init: InitAccess, place: string): Setting[] {
  const refuse = (reason: string) => {
    throw new StartRefused(`${place}: the users cannot log in: ${reason}`)
  }
  const ofClients = listenersOf(config).filter(({ internal }) => !internal)
  const shared = ofClients.find((it) => it.acceptsNodes && !usesSasl(it.securityProtocol))
  if (shared !== undefined && !isAlone(config)) {
    refuse(`the nodes of this cluster need the listener ${shared.name} without a login`)
  }
  const own = ofClients.find(({ name }) => config.getFor(name, USERS) !== config.get(USERS))
  if (own !== undefined) refuse(`the listener ${own.name} has its own ${USERS}`)
  const others = [...usersOf(config.get(USERS))].map(([username, password]) => {
    return { username, password }
  })
  const keepsMechanisms = config.sourceOf('sasl.enabled.mechanisms') === '--set'
  const settings = userSettings(init.withUsers(others), place)
  return settings.filter(({ key }) => key === USERS || !keepsMechanisms)
}

/** Enables SASL, except on listeners for other nodes, which are not among the users. */
function authenticated(config: BrokerConfig, source: string): Setting[] {
  return withProtocols(config, source, ({ securityProtocol: protocol, internal }) => {
    if (internal) return protocol
    return usesTls(protocol) ? 'SASL_SSL' : 'SASL_PLAINTEXT'
  })
}

function encrypted(config: BrokerConfig, includesNodes: boolean): Setting[] {
  return withProtocols(config, '--tls', ({ securityProtocol: protocol, internal }) => {
    if (internal && !includesNodes) return protocol
    return usesSasl(protocol) ? 'SASL_SSL' : 'SSL'
  })
}

function withProtocols(
  config: BrokerConfig,
  source: string,
  protocolOf: (listener: Pick<ListenerConfig, 'securityProtocol' | 'internal'>) => SecurityProtocol,
): Setting[] {
  // A broker has no listener for controllers, but needs the protocol of theirs.
  const { ofControllers } = nodeListeners(config)
  const all = [
    ...listenersOf(config),
    ...(ofControllers ? [{ ...ofControllers, internal: true }] : []),
  ]
  const hasSasl = all.some((it) => usesSasl(protocolOf(it)))
  // A listener that only a default leaves without a login stays out of the map, and is refused.
  const pairs = all
    .filter((it) => !hasSasl || usesSasl(protocolOf(it)) || hasChosenProtocol(config, it.name))
    .map((listener) => `${listener.name}:${protocolOf(listener)}`)
  return [{ key: PROTOCOLS, value: [...new Set(pairs)].join(','), source }]
}

function withAuthorizer(config: BrokerConfig): Setting[] {
  const value = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'
  return config.get(AUTHORIZER) === '' ? [{ key: AUTHORIZER, value, source: 'the init file' }] : []
}

/** Lets nodes that log in to each other do everything. */
function withNodesAsSuperUsers(config: BrokerConfig): Setting[] {
  const name = nodeListeners(config).ofBrokers?.name ?? ''
  if (!usersOf(config.getFor(name, USERS)).has(NODE_USER)) return []
  const key = 'super.users'
  const value = [`User:${NODE_USER}`, config.get(key).trim()].filter(Boolean).join(';')
  return [{ key, value, source: config.sourceOf(key) }]
}
