import type { ApiName, RequestDrafts } from '#protocol'
import type {
  BrokerContext,
  Handler,
  RequestContext,
} from '../../../../src/broker/api/request-context.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import type { Node } from '../controller/fixtures.ts'
import { advertised, anonymousCaller, client as handlerClient } from './handler-client.ts'

/** Returns the context of a client's request to that node, with only the modules of admin APIs. */
export function callOn(node: Node, apiVersion: number, address = advertised): RequestContext {
  const broker: Partial<BrokerContext> = {
    brokerId: 1,
    clock: node.clock,
    logger: quietLogger,
    config: node.config,
    metadata: node.store,
    controller: node.controller,
    replicas: { isCutOff: false } as BrokerContext['replicas'],
  }
  return {
    apiVersion,
    clientId: 'test',
    caller: { ...anonymousCaller, advertised: address },
    // The missing modules throw when accessed, which is the purpose of this test double.
    broker: broker as BrokerContext,
  }
}

/** Sends requests to a node. See `client` in `handler-client.ts`. */
export function client<Name extends ApiName>(name: Name, handle: Handler<Name>) {
  const send = handlerClient(name, handle)
  return (node: Node, apiVersion: number, request: RequestDrafts[Name]) =>
    send(callOn(node, apiVersion), request)
}
