import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { ID, TIMEOUT_MS, TransactionWorld } from './transaction-world.ts'

const LAST_GIVEN_EPOCH = 32_766

/** Returns a producer whose epochs are used up, without sending 32,766 requests. */
async function worn(world: TransactionWorld) {
  let producer = await world.producer()
  const { transaction } = world.stored().at(-1)!
  const { transactionRecordCodec } = await import(
    '../../../../src/broker/txn/transaction-records.ts'
  )
  const record = transactionRecordCodec(() => 2).encode({
    transactionalId: ID,
    transaction: { ...transaction!, producerEpoch: LAST_GIVEN_EPOCH },
  })
  world.store.put(0, record)
  await world.failOver()
  producer = { ...producer, producerEpoch: LAST_GIVEN_EPOCH }
  return producer
}

describe('a new producer', () => {
  it('gets a producer id with epoch 0, and the next one with the same transactional id gets the next epoch', async () => {
    const world = await TransactionWorld.open()
    expect(await world.init()).toEqual({ producerId: 1000, producerEpoch: 0 })
    expect(await world.init()).toEqual({ producerId: 1000, producerEpoch: 1 })
    expect(await world.init({ transactionalId: 'other' })).toMatchObject({ producerId: 1001 })
    await world.failOver()
    expect(await world.init()).toEqual({ producerId: 1000, producerEpoch: 2 })
  })

  it.each([0, -1, 900_001])('is refused with a transaction timeout of %i ms', async (timeoutMs) => {
    const world = await TransactionWorld.open()
    expect(await world.init({ timeoutMs })).toBe(ErrorCode.INVALID_TRANSACTION_TIMEOUT)
  })

  it.each(['', 'x'.repeat(1_025), 'x'.repeat(32_768)])(
    'is refused if its transactional id is empty or too long',
    async (id) => {
      const world = await TransactionWorld.open()
      expect(await world.init({ transactionalId: id })).toBe(ErrorCode.INVALID_REQUEST)
    },
  )

  it('gets a new producer id when the epochs of the old one are used up', async () => {
    const world = await TransactionWorld.open()
    await worn(world)
    expect(await world.init()).toEqual({ producerId: 1001, producerEpoch: 0 })
  })

  it('aborts the open transaction, and fences its producer', async () => {
    const world = await TransactionWorld.open()
    const first = await world.producer()
    await world.add(first, 'orders', [0, 2])
    expect(await world.init()).toEqual({ producerId: 1000, producerEpoch: 2 })
    expect(world.destination.written).toMatchObject([
      { producerId: 1000, producerEpoch: 1, committed: false, partitions: [{}, {}] },
    ])
    expect(world.storedStates()).toEqual([
      'Empty',
      'Ongoing',
      'PrepareAbort',
      'CompleteAbort',
      'Empty',
    ])
    expect(await world.add(first)).toBe(ErrorCode.PRODUCER_FENCED)
    expect(await world.end(first, true)).toBe(ErrorCode.PRODUCER_FENCED)
  })

  it('gets CONCURRENT_TRANSACTIONS while the previous transaction cannot be completed', async () => {
    const world = await TransactionWorld.open()
    await world.add(await world.producer())
    world.destination.holding = true
    expect(await world.init()).toBe(ErrorCode.CONCURRENT_TRANSACTIONS)
    expect(await world.init()).toBe(ErrorCode.CONCURRENT_TRANSACTIONS)
    world.destination.release()
    // The producer was fenced only once, despite several requests.
    expect(await world.init()).toEqual({ producerId: 1000, producerEpoch: 2 })
  })
})

describe('a producer that continues with its id (KIP-360)', () => {
  it('gets the next epoch, and the same one again if the answer was lost', async () => {
    const world = await TransactionWorld.open()
    const before = await world.producer()
    const next = { producerId: 1000, producerEpoch: 1 }
    expect(await world.init(before)).toEqual(next)
    expect(await world.init(before)).toEqual(next)
    expect(await world.init(next)).toEqual({ producerId: 1000, producerEpoch: 2 })
  })

  it('gets the same epoch again after a failover', async () => {
    const world = await TransactionWorld.open()
    const before = await world.producer()
    const next = await world.init(before)
    await world.failOver()
    expect(await world.init(before)).toEqual(next)
  })

  it('is fenced if another producer has taken over', async () => {
    const world = await TransactionWorld.open()
    const before = await world.producer()
    await world.producer()
    expect(await world.init(before)).toBe(ErrorCode.PRODUCER_FENCED)
    expect(await world.init({ producerId: 5, producerEpoch: 0 })).toBe(ErrorCode.PRODUCER_FENCED)
  })

  it('does not abort the transaction of the producer that has taken over', async () => {
    const world = await TransactionWorld.open()
    const zombie = await world.producer()
    await world.add(await world.producer())
    expect(await world.init(zombie)).toBe(ErrorCode.PRODUCER_FENCED)
    expect(await world.state()).toBe('Ongoing')
  })

  it('gets a new id when its epochs are used up, and the same one again if the answer was lost', async () => {
    const world = await TransactionWorld.open()
    const before = await worn(world)
    const next = { producerId: 1001, producerEpoch: 0 }
    expect(await world.init(before)).toEqual(next)
    expect(await world.init(before)).toEqual(next)
    await world.failOver()
    expect(await world.init(before)).toEqual(next)
  })
})

describe('epochs that are used up by transactions (KIP-890)', () => {
  const bumps = { bumpsEpoch: true }

  it('are followed by a new producer id, which the end of the transaction returns', async () => {
    const world = await TransactionWorld.open()
    const before = await worn(world)
    await world.add(before)
    const next = { producerId: 1001, producerEpoch: 0 }
    expect(await world.end(before, true, bumps)).toEqual(next)
    // The markers have the last epoch, which is never given to a producer.
    expect(world.destination.written).toMatchObject([{ producerId: 1000, producerEpoch: 32_767 }])
    expect(await world.end(before, true, bumps)).toEqual(next)
    expect(await world.add(next)).toBeUndefined()
  })

  it.each(['add', 'end', 'init'] as const)(
    'are followed by a new producer id, usable once the last transaction is complete (%s)',
    async (request) => {
      const world = await TransactionWorld.open()
      const before = await worn(world)
      await world.add(before)
      world.destination.holding = true
      const next = { producerId: 1001, producerEpoch: 0 }
      expect(await world.end(before, true, bumps)).toEqual(next)
      const requested = () => {
        if (request === 'add') return world.add(next)
        return request === 'end' ? world.end(next, false, bumps) : world.init(next)
      }
      expect(await requested()).toBe(ErrorCode.CONCURRENT_TRANSACTIONS)
      world.destination.release()
      await world.clock.settle()
      const response = request === 'add' ? undefined : { producerId: 1001, producerEpoch: 1 }
      expect(await requested()).toEqual(response)
    },
  )

  it('are followed by only one new producer id if there is a failover in between', async () => {
    const world = await TransactionWorld.open()
    const before = await worn(world)
    await world.add(before)
    world.destination.holding = true
    expect(await world.end(before, true, bumps)).toEqual({ producerId: 1001, producerEpoch: 0 })
    await world.failOver()
    world.destination.release()
    await world.clock.advance(2_000)
    expect(await world.state()).toBe('CompleteCommit')
    expect(await world.end(before, true, bumps)).toEqual({ producerId: 1001, producerEpoch: 0 })
    expect(world.nextProducerId).toBe(1002)
  })

  it('are bumped once if the last of them is fenced', async () => {
    const world = await TransactionWorld.open()
    const before = await worn(world)
    await world.add(before, 'orders', [0], { clientVersion: 2 })
    await world.clock.advance(TIMEOUT_MS + 10_000)
    expect(world.destination.written).toMatchObject([{ producerEpoch: 32_767, committed: false }])
    expect(await world.init()).toEqual({ producerId: 1001, producerEpoch: 0 })
  })

  it.each(['end', 'init'] as const)(
    'are followed by a new producer id even if the last transaction timed out (%s)',
    async (request) => {
      const world = await TransactionWorld.open()
      const before = await worn(world)
      await world.add(before, 'orders', [0], { clientVersion: 2 })
      await world.clock.advance(TIMEOUT_MS + 10_000)
      const send = () => (request === 'end' ? world.end(before, false, bumps) : world.init(before))
      const next = { producerId: 1001, producerEpoch: 0 }
      expect(await send()).toEqual(next)
      expect(await send()).toEqual(next)
      await world.failOver()
      expect(await send()).toEqual(next)
    },
  )
})
