import type { GroupCoordinator } from './group/group-coordinator.ts'
import { GroupPositions } from './group/group-positions.ts'
import type { makeNode } from './node.ts'
import type { BrokerOptions } from './options.ts'
import { BrokerPeers } from './peer/broker-peers.ts'
import { BackPressure } from './replica/back-pressure.ts'
import { MisplacedKeys } from './replica/misplaced-keys.ts'
import { ProducerChecks } from './replica/producer-checks.ts'
import { SchemaChecks } from './replica/schema-checks.ts'

/** Creates the checks of producers: schema validation, misplaced keys, and back-pressure. */
export function makeProducerChecks(
  { env, config, connectionClock: clock = env.clock, startSchemaValidator: start }: BrokerOptions,
  { brokerId, metadata, replicas, brokerAt }: ReturnType<typeof makeNode>,
  groups: GroupCoordinator,
) {
  const logger = env.logger.child({ room: 'replica' })
  const coordinators = new BrokerPeers(brokerAt)
  const peer = (id: number) => coordinators.to(id)
  const positions = new GroupPositions({ clock, brokerId, metadata, groups, peer })
  const leaders = new BrokerPeers(brokerAt)
  const checks = new ProducerChecks(
    new BackPressure({ clock, logger, findPosition: (...place) => positions.find(...place) }),
    new SchemaChecks({
      env,
      config,
      clock,
      logger,
      start,
      incarnationId: () => metadata.current.brokers.get(brokerId)?.incarnationId,
      find: (topic, index) => replicas.find(topic, false, index),
    }),
    new MisplacedKeys({
      clock,
      config,
      brokerId,
      metadata,
      find: (topicId, index) => replicas.find(topicId, true, index),
      peer: (id) => leaders.to(id),
    }),
  )
  return { checks, positions }
}
