import type { ApiName, RequestDrafts } from '#protocol'
import type {
  BrokerContext,
  Caller,
  Handler,
  RequestContext,
} from '../../../../src/broker/api/request-context.ts'
import type { Controller } from '../../../../src/broker/controller/controller.ts'
import { anonymousCaller, client as handlerClient } from '../api/handler-client.ts'
import { BROKER_ID, type GroupWorld } from './group-world.ts'

/** The part of the controller that group handlers use. */
const controller: Pick<Controller, 'finalizedFeatures'> = {
  finalizedFeatures: () => ({ levels: new Map([['group.version', 1]]), epoch: 0 }),
}

function callOn(world: GroupWorld, apiVersion: number, caller: Caller): RequestContext {
  const broker: Partial<BrokerContext> = {
    replicas: { isCutOff: false } as BrokerContext['replicas'],
    brokerId: BROKER_ID,
    controller: controller as Controller,
    clock: world.clock,
    config: world.config,
    metadata: world.metadata,
    groups: world.groups,
  }
  // The other modules throw when they are accessed, since group APIs must not use them.
  return { apiVersion, clientId: 'app', caller, broker: broker as BrokerContext }
}

/** Sends requests to the groups of a world. See `client` in `handler-client.ts`. */
export function client<Name extends ApiName>(name: Name, handle: Handler<Name>) {
  const send = handlerClient(name, handle)
  return (
    world: GroupWorld,
    version: number,
    draft: RequestDrafts[Name],
    caller: Caller = anonymousCaller,
  ) => send(callOn(world, version, caller), draft)
}
