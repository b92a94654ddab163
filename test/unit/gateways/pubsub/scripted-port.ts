import { afterAll, beforeEach, vi } from 'vitest'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import type { Env } from '../../../../src/env/env.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'
import { nodeHttp } from '../../../../src/env/node/http/http.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'
import type { Fields } from '../../../../src/gateways/pubsub/messages/types.ts'
import {
  type Call,
  type Handlers,
  methodsOf,
  SIGNATURES,
  type Streaming,
} from '../../../../src/gateways/pubsub/methods.ts'
import { openPubSubPort } from '../../../../src/gateways/pubsub/port.ts'
import { ANYBODY, withoutSecurity } from '../../../../src/http/listener-security.ts'

export const WRONG_LOGIN = { authorization: 'Basic wrong' }

/** The port of the gateway for the tests of a file, with handlers that each test writes. */
export async function scriptedPort() {
  const unary = vi.fn(async (_name: string, _request: Fields, _call: Call): Promise<Fields> => ({}))
  const streaming = vi.fn<Streaming<Fields, Fields>>()
  const [logged, warned] = [vi.fn(), vi.fn()]
  const handlers = Object.keys(SIGNATURES).map((name) => [
    name,
    name === 'StreamingPull'
      ? streaming
      : (request: Fields, call: Call) => unary(name, request, call),
  ])
  const logger = Object.assign(Object.create(quietLogger), { error: logged, warn: warned })
  const { url, close } = await openPubSubPort(
    // The port uses no more of it.
    { env: { http: nodeHttp, logger } as Env, config: BrokerConfig.of({}) },
    {
      security: {
        ...withoutSecurity('127.0.0.1'),
        logIn: async ({ authorization }) =>
          authorization === WRONG_LOGIN.authorization ? undefined : ANYBODY,
      },
      clock: new NodeClock(),
      methods: methodsOf(Object.fromEntries(handlers) as Handlers),
    },
  )
  beforeEach(() => {
    for (const mock of [unary, streaming, logged]) mock.mockReset()
  })
  afterAll(close)
  return { url, unary, streaming, logged, warned }
}
