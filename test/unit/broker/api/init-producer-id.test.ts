import { describe, expect, it } from 'vitest'
import { ErrorCode, type InitProducerIdRequestDraft } from '#protocol'
import { initProducerId } from '../../../../src/broker/api/handlers/init-producer-id.ts'
import { startNode } from '../controller/fixtures.ts'
import { client } from './admin-fixtures.ts'
import { versions } from './handler-client.ts'

const send = client('InitProducerId', initProducerId)

function request(fields: Partial<InitProducerIdRequestDraft> = {}): InitProducerIdRequestDraft {
  return { transactionalId: null, transactionTimeoutMs: 60_000, ...fields }
}

const refused = { producerId: -1, producerEpoch: -1 }

describe('InitProducerId', () => {
  it.each(versions(0, 5))('v%i assigns a new id with epoch 0 to each producer', async (version) => {
    const node = await startNode()
    const ids = new Set<number>()
    for (let producer = 0; producer < 5; producer++) {
      const response = await send(node, version, request())
      expect(response).toMatchObject({ errorCode: ErrorCode.NONE, producerEpoch: 0 })
      expect(response.producerId).toBeGreaterThanOrEqual(0)
      ids.add(response.producerId)
    }
    expect(ids.size).toBe(5)
  })

  it('ids are unique across concurrent requests and restarts', async () => {
    const durable = { batches: [] }
    const node = await startNode({ durable })
    const responses = await Promise.all(
      Array.from({ length: 2500 }, () => send(node, 3, request())),
    )
    const next = await startNode({ durable })
    for (let producer = 0; producer < 10; producer++) responses.push(await send(next, 3, request()))
    expect(new Set(responses.map(({ producerId }) => producerId)).size).toBe(2510)
  })

  it('KIP-360: assigns a new id to a producer that already has one', async () => {
    const node = await startNode()
    const first = await send(node, 3, request())
    const { producerId } = first
    const again = await send(node, 3, request({ producerId, producerEpoch: 0 }))
    expect(again).toMatchObject({ errorCode: ErrorCode.NONE, producerEpoch: 0 })
    expect(again.producerId).not.toBe(producerId)
  })

  it('returns INVALID_REQUEST for an id without epoch, or an epoch without id', async () => {
    const node = await startNode()
    for (const fields of [{ producerId: 5 }, { producerEpoch: 5 }]) {
      const response = await send(node, 3, request(fields))
      expect(response).toMatchObject({ errorCode: ErrorCode.INVALID_REQUEST, ...refused })
    }
  })

  it('returns the error of a metadata log that cannot allocate a new block', async () => {
    const node = await startNode()
    node.metadataLog.fail()
    const response = await send(node, 3, request())
    expect(response.errorCode).not.toBe(ErrorCode.NONE)
    expect(response).toMatchObject(refused)
  })
})
