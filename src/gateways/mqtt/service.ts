import type { BrokerConfig } from '../../config/broker-config.ts'
import { HttpError } from '../../http/http-error.ts'
import { CLUSTER_NAME, Operation, ResourceType } from '../../security/acls/acl.ts'
import { confinementOf } from '../../security/acls/confinement.ts'
import { ANONYMOUS, printPrincipal } from '../../security/principal.ts'
import type { List } from '../../services/offers.ts'
import type { StartService } from '../../services/service.ts'
import { listenerLogin } from './access/listener-login.ts'
import { Connections } from './connection/connections.ts'
import { iotHubOnDemand } from './iot-hub/on-demand.ts'
import { openPorts } from './ports.ts'
import { createSessions } from './store/sessions.ts'

/** Starts the MQTT gateway. */
export const start: StartService = async (context) => {
  const { env, config, security } = context
  const sessions = createSessions(context)
  const hub = iotHubOnDemand({ context, sessions, security })
  const connections = new Connections({
    clock: context.client('ottla-mqtt').world.clock,
    brokerClock: env.clock,
    random: env.random,
    logger: env.logger,
    login: hub.before(listenerLogin(security, config, sessions)),
    maxConnections: config.get('ottla.mqtt.max.connections'),
    maxConnectionsPerAddress: config.get('ottla.mqtt.max.connections.per.ip'),
    settings: {
      maxPacketBytes: config.get('ottla.mqtt.max.packet.bytes'),
      connectTimeoutMs: config.get('ottla.mqtt.connect.timeout.ms'),
      sendTimeoutMs: config.get('ottla.mqtt.send.timeout.ms'),
      maxKeepAliveSeconds: config.get('ottla.mqtt.max.keep.alive.seconds'),
    },
  })
  const ports = await openPorts(context, {
    security,
    accept: connections.accept,
    routes: hub.routes,
    ownTls: hub.tls,
  }).catch(async (error: unknown) => {
    await hub.close()
    await sessions.close()
    throw error
  })
  return {
    url: ports.url,
    offers: {
      mqtt: { clients: guarded(config, sessions.list), devices: guarded(config, hub.list) },
    },
    restored: () => {
      sessions.restored()
      hub.restored()
    },
    metrics: () => [...connections.metrics(), ...sessions.metrics(), ...hub.metrics()],
    limits: () => [...sessions.limits(), ...hub.limits()],
    close: async () => {
      await connections.close()
      await ports.close()
      await hub.close()
      await sessions.close()
    },
  }
}

/** Wraps a list so that it admits only the users who may call `GET /devices`. */
function guarded<Row>(config: BrokerConfig, list: List<Row>): List<Row> {
  const confinement = confinementOf(config)
  return async (user, selection) => {
    const name = printPrincipal(user.principal)
    if (!user.may(Operation.DESCRIBE_CONFIGS, ResourceType.CLUSTER, CLUSTER_NAME)) {
      throw new HttpError(403, `${name} needs DESCRIBE_CONFIGS on the cluster for this`)
    }
    if (name !== printPrincipal(ANONYMOUS) && confinement?.appliesTo(name)) {
      throw new HttpError(403, `${name} needs to be in ottla.mqtt.unconfined.users for this`)
    }
    return list(user, selection)
  }
}
