import { describe, expect, it } from 'vitest'
import {
  type ControlRequestBody,
  type ControlResponseBody,
  decodeControlRequest,
  decodeControlResponse,
  ErrorCode,
  encodeControlRequest,
  encodeControlResponse,
  KafkaError,
} from '#protocol'
import type { JoinRequest } from '../../../../src/broker/txn/add-partitions.ts'
import { ClusterCoordinators } from '../../../../src/broker/txn/cluster-coordinators.ts'
import { ClusterMarkers } from '../../../../src/broker/txn/cluster-markers.ts'
import type { MarkedPartition, MarkersToWrite } from '../../../../src/broker/txn/markers.ts'
import { OtherBrokers } from '../../../../src/broker/txn/other-brokers.ts'
import { TransactionService } from '../../../../src/broker/txn/transaction-service.ts'
import { NetworkError } from '../../../../src/env/env.ts'
import { watch } from '../../watch.ts'
import { ID, TransactionWorld } from './transaction-world.ts'

const COORDINATOR = 1
const HERE = 2
const ORDERS: readonly MarkedPartition[] = [
  { topic: 'orders', partition: 0 },
  { topic: 'orders', partition: 1 },
]

/**
 * Broker 1 is the coordinator and accepts markers. Broker 2 sends it requests, encoded as on the
 * wire.
 */
async function twoBrokers() {
  const world = await TransactionWorld.open()
  const { clock, transactions, destination, metadata } = world
  const service = new TransactionService({ clock, transactions, local: destination })
  const net = { isDown: false, messages: [] as ControlRequestBody[], ownEpoch: 7 }
  const respond = async (body: ControlRequestBody): Promise<ControlResponseBody> => {
    try {
      const request = decodeControlRequest(encodeControlRequest(body, 'cluster', HERE))
      return (await service.receive(request)) ?? { errorCode: ErrorCode.UNSUPPORTED_VERSION }
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      return { errorCode: error.code, errorMessage: error.message }
    }
  }
  const control = async (body: ControlRequestBody) => {
    net.messages.push(body)
    if (net.isDown) throw new NetworkError('ECONNREFUSED', 'nobody there')
    return decodeControlResponse(encodeControlResponse(await respond(body)))
  }
  const newOthers = () =>
    new OtherBrokers(
      () => ({ control }),
      () => net.ownEpoch,
    )
  const others = newOthers()
  const led = { leaderId: COORDINATOR }
  const coordinators = new ClusterCoordinators({
    clock,
    brokerId: HERE,
    others,
    transactions: {
      leaderOf: () => led.leaderId,
      join: (request) => transactions.join(request, 0),
    },
  })
  const markers = new ClusterMarkers({ brokerId: HERE, metadata, local: destination, others })
  return { world, net, led, others, newOthers, coordinators, markers, control }
}

function end(more: Partial<MarkersToWrite> = {}): MarkersToWrite {
  return {
    producerId: 1000,
    producerEpoch: 3,
    committed: true,
    coordinatorEpoch: 4,
    transactionVersion: 2,
    partitions: ORDERS,
    ...more,
  }
}

describe('partitions that are not led by the coordinator', () => {
  it('are added to the transaction by the first write (KIP-890)', async () => {
    const { world, coordinators } = await twoBrokers()
    const producer = await world.producer()
    const request = { transactionalId: ID, ...producer, verifyOnly: false, partitions: ORDERS }
    expect(await world.respond(coordinators.join(request))).toEqual([0, 0])
    const { partitions, clientVersion } = await world.transactions.describe(ID)
    expect(partitions).toEqual(new Map([['orders', new Set([0, 1])]]))
    expect(clientVersion).toBe(2)
  })

  it('are verified one by one for clients that add them explicitly', async () => {
    const { world, coordinators } = await twoBrokers()
    const producer = await world.producer()
    await world.add(producer, 'orders', [1])
    const request = { transactionalId: ID, ...producer, verifyOnly: true, partitions: ORDERS }
    const abortable = ErrorCode.TRANSACTION_ABORTABLE
    expect(await world.respond(coordinators.join(request))).toEqual([abortable, 0])
  })

  it('are not added if the producer is fenced or the coordinator does not know the topic yet', async () => {
    const { world, coordinators } = await twoBrokers()
    const old = await world.producer()
    await world.producer()
    const join = (more: Partial<JoinRequest>) => {
      const request = { transactionalId: ID, ...old, verifyOnly: false, partitions: ORDERS }
      return world.respond(coordinators.join({ ...request, ...more }))
    }
    const fenced = ErrorCode.PRODUCER_FENCED
    expect(await join({})).toEqual([fenced, fenced])
    const unknown = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    const partitions = [{ topic: 'newest', partition: 0 }]
    expect(await join({ partitions })).toEqual([unknown])
  })

  it('get a retriable error while the coordinator is moving or cannot be reached', async () => {
    const { world, net, led, coordinators } = await twoBrokers()
    const producer = await world.producer()
    const [partition] = ORDERS
    const request = {
      transactionalId: ID,
      ...producer,
      verifyOnly: false,
      partitions: [partition!],
    }
    led.leaderId = -1
    const unavailable = ErrorCode.COORDINATOR_NOT_AVAILABLE
    expect(await world.respond(coordinators.join(request))).toEqual([unavailable])
    led.leaderId = COORDINATOR
    net.isDown = true
    expect(await world.respond(coordinators.join(request))).toEqual([ErrorCode.NETWORK_EXCEPTION])
  })

  it('wait for the previous transaction to complete without delaying other producers', async () => {
    const { world, coordinators } = await twoBrokers()
    const producer = await world.producer()
    const other = { transactionalId: 'other', ...(await world.producer('other')) }
    await world.add(producer)
    world.destination.holding = true
    await world.end(producer, true)
    const rest = { verifyOnly: false, partitions: ORDERS }
    const waiting = watch(coordinators.join({ transactionalId: ID, ...producer, ...rest }))
    await world.clock.advance(100)
    expect(waiting.settled).toBe(false)
    expect(await world.respond(coordinators.join({ ...other, ...rest }))).toEqual([0, 0])
    world.destination.release()
    await world.clock.advance(500)
    expect(waiting.value).toEqual([0, 0])
  })
})

describe('markers for other brokers', () => {
  it('are sent completely, and each partition has its own answer', async () => {
    const { world, markers } = await twoBrokers()
    const { destination } = world
    destination.failures.set('orders-1', [ErrorCode.NOT_ENOUGH_REPLICAS])
    const codes = await markers.write(end())
    expect(codes).toEqual([ErrorCode.NONE, ErrorCode.NOT_ENOUGH_REPLICAS])
    expect(destination.written).toEqual(ORDERS.map((partition) => end({ partitions: [partition] })))
  })

  it('do not wait for a partition that cannot commit', async () => {
    const { world, markers } = await twoBrokers()
    world.destination.holding = true
    const stuck = watch(markers.write(end()))
    await world.clock.advance(999)
    expect(stuck.settled).toBe(false)
    await world.clock.advance(1)
    const late = ErrorCode.REQUEST_TIMED_OUT
    expect(stuck.value).toEqual([late, late])
  })

  it('are not sent to partitions without a leader', async () => {
    const { markers, net } = await twoBrokers()
    const codes = await markers.write(end({ partitions: [{ topic: 'gone', partition: 0 }] }))
    expect(codes).toEqual([ErrorCode.NOT_LEADER_OR_FOLLOWER])
    expect(net.messages).toEqual([])
  })

  it('are refused if a later message has arrived before', async () => {
    const { net, markers, control, newOthers, world } = await twoBrokers()
    await markers.write(end())
    const [overtaken] = net.messages
    await markers.write(end())
    const before = world.destination.written.length
    expect(await control(overtaken!)).toMatchObject({ errorCode: ErrorCode.STALE_BROKER_EPOCH })
    expect(world.destination.written).toHaveLength(before)
    // After a restart the numbers start again, but the broker epoch is higher.
    net.ownEpoch++
    const codes = await newOthers().writeMarkers(COORDINATOR, end())
    expect(codes).toEqual([ErrorCode.NONE, ErrorCode.NONE])
  })

  it('are batched over many transactions', async () => {
    const { world, markers, net } = await twoBrokers()
    world.destination.holding = true
    const writes = Array.from({ length: 100 }, (_, producerId) =>
      markers.write(end({ producerId, partitions: [ORDERS[0]!] })),
    )
    await world.clock.settle()
    world.destination.release()
    const responses = await Promise.all(writes)
    expect(responses).toEqual(writes.map(() => [ErrorCode.NONE]))
    expect(net.messages.length).toBeLessThan(10)
    const producers = world.destination.written.map(({ producerId }) => producerId)
    expect(new Set(producers).size).toBe(100)
  })
})
