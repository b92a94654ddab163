import { describe, expect, it } from 'vitest'
import {
  BrokerPresence,
  type BrokerPresenceOptions,
} from '../../../../src/broker/controller/broker-presence.ts'
import { NetworkError } from '../../../../src/env/env.ts'
import { registration, startNode } from './fixtures.ts'

type Response = 'accepts' | 'refuses' | 'is unreachable'

/** Broker 2 has the address b2:9092, where `answer` determines the outcome of a connection. */
async function world() {
  const node = await startNode()
  const state: { response: Response; connects: number } = { response: 'accepts', connects: 0 }
  const network: BrokerPresenceOptions['network'] = {
    connect: async () => {
      state.connects++
      if (state.response === 'refuses') throw new NetworkError('ECONNREFUSED', 'refused')
      if (state.response === 'is unreachable') throw new NetworkError('EHOSTUNREACH', 'no route')
      return { destroy: () => undefined }
    },
  }
  const presence = new BrokerPresence({
    clock: node.clock,
    network,
    metadata: node.store,
    brokerId: 1,
    listenerName: 'PLAINTEXT',
  })
  presence.start()
  const brokerEpoch = await node.controller.brokers.register(registration(2))
  const enterService = async () => {
    const metadataOffset = node.store.current.offset
    const wants = { wantFence: false, wantShutDown: false }
    await node.controller.brokers.heartbeat({ brokerId: 2, brokerEpoch, metadataOffset, ...wants })
    await Promise.resolve()
  }
  const isGone = async () => {
    const gone = presence.isGone(2)
    for (let turn = 0; turn < 10; turn++) await Promise.resolve()
    node.clock.advance(1_000)
    return gone
  }
  return { state, presence, enterService, isGone }
}

describe('BrokerPresence', () => {
  it('treats a broker as gone when its address refuses two connections', async () => {
    const { state, enterService, isGone } = await world()
    await enterService()
    expect(await isGone()).toBe(false)
    state.response = 'refuses'
    state.connects = 0
    expect(await isGone()).toBe(true)
    expect(state.connects).toBe(2)
  })

  it('draws no conclusion from an unreachable address', async () => {
    const { state, enterService, isGone } = await world()
    await enterService()
    state.response = 'is unreachable'
    expect(await isGone()).toBe(false)
  })

  it('ignores refusals at addresses that never accepted a connection, or that were wrong before', async () => {
    const { state, presence, enterService, isGone } = await world()
    state.response = 'refuses'
    await enterService()
    expect(await isGone()).toBe(false)
    const other = await world()
    await other.enterService()
    other.state.response = 'refuses'
    other.presence.wasWrong(2)
    expect(await other.isGone()).toBe(false)
    presence.wasWrong(7)
  })
})
