import type { BrokerConfig } from '../../config/broker-config.ts'
import { ConfigError } from '../../config/config-error.ts'
import { nodeListeners } from '../../config/listeners.ts'
import { hasRole } from '../../config/node-roles.ts'
import { ANONYMOUS, printPrincipal } from '../principal.ts'
import { Operation } from './acl.ts'
import { Authorizer } from './authorizer.ts'
import { confinementOf } from './confinement.ts'

/**
 * Returns the configured authorizer, or undefined if there is none. Throws `ConfigError` if the
 * controllers would refuse each other and never form a quorum, since a node without metadata knows
 * no ACLs.
 */
export function configuredAuthorizer(
  config: BrokerConfig,
  { isForMqtt = false } = {},
): Authorizer | undefined {
  if (config.get('authorizer.class.name') === '') return undefined
  const superUsers = config.get('super.users')
  const allowWithoutAcls = config.get('allow.everyone.if.no.acl.found')
  const confinement = isForMqtt ? undefined : confinementOf(config)
  const hasSubjectAcls = config.get('ottla.schema.registry.acls.enable')
  const reservedTopic = hasSubjectAcls ? config.get('ottla.schema.registry.topic') : undefined
  const authorizer = new Authorizer({ superUsers, allowWithoutAcls, confinement, reservedTopic })
  const stranger = authorizer.accessOf({ principal: ANONYMOUS, remoteAddress: '' }, new Map())
  if (comesAsStranger(config) && !stranger.mayOnCluster(Operation.CLUSTER_ACTION)) {
    const key = 'listener.security.protocol.map'
    const [name] = config.get('controller.listener.names')
    const reason = `gives the listener ${name} no authentication, so the ACLs would make the controllers refuse each other. Add ${name}:SASL_SSL and a login for the nodes, as in docs/operating/secure-cluster.md. For a test, super.users may name ${printPrincipal(ANONYMOUS)} instead, which gives all rights to whoever reaches that port`
    throw new ConfigError(
      key,
      config.isSet(key) ? config.get(key) : '',
      reason,
      config.sourceOf('authorizer.class.name'),
    )
  }
  return authorizer
}

/**
 * Reports whether this node is one of several controllers that connect to each other without
 * authentication.
 */
function comesAsStranger(config: BrokerConfig): boolean {
  if (!hasRole(config, 'controller')) return false
  if (config.get('controller.quorum.voters').length < 2) return false
  return nodeListeners(config).ofControllers?.securityProtocol === 'PLAINTEXT'
}
