import { describe, expect, vi } from 'vitest'
import { clusterTest, order, PATIENT, settled, test } from './shop.js'

describe('an order', () => {
  test('is reserved, paid and confirmed', async ({ broker, shop }) => {
    await broker.produce('orders', [order('1')])

    await settled(broker)
    await expect(broker).toReceiveRecord('payments', { valueContaining: { status: 'paid' } })
    expect(shop.stock.get('tea')).toBe(98)
    expect(shop.mailer.mails).toEqual([{ to: 'alice', text: 'Order 1 is on its way.' }])
  })

  test('that is sold out is not charged, and one that is declined frees its items', async ({
    broker,
    shop,
  }) => {
    await broker.produce('orders', [order('1', { quantity: 101 }), order('2', { amount: 500 })])

    await settled(broker)
    expect([...shop.bank.charges.keys()]).toEqual(['2'])
    expect(shop.stock.get('tea')).toBe(100)
    expect(shop.mailer.mails.map(({ text }) => text).sort()).toEqual([
      'Order 1 is sold out.',
      'Order 2 could not be paid.',
    ])
  })
})

describe('retries and dead letters', () => {
  test('a bank that fails twice is asked a third time', async ({ broker, shop }) => {
    const charge = vi.spyOn(shop.bank, 'charge')
    charge.mockRejectedValueOnce(new Error('timeout')).mockRejectedValueOnce(new Error('timeout'))

    await broker.produce('orders', [order('1')])

    await settled(broker)
    expect(charge).toHaveBeenCalledTimes(3)
    await expect(broker).toReceiveRecord('payments', { key: '1' })
    await expect(broker).not.toReceiveRecord('payment.dead-letters')
  })

  test('while the bank is down, orders become dead letters, which can be sent again', async ({
    broker,
    shop,
  }) => {
    const charge = vi.spyOn(shop.bank, 'charge').mockRejectedValue(new Error('the bank is down'))
    await broker.produce('orders', [order('1')])
    const [{ key, value }] = await broker.waitForRecords('payment.dead-letters', PATIENT)

    charge.mockRestore()
    await broker.produce('reservations', [{ key, value }])

    await settled(broker)
    expect(shop.mailer.mails).toEqual([{ to: 'alice', text: 'Order 1 is on its way.' }])
  })

  test('a broken record does not hold up the one behind it', async ({ broker, shop }) => {
    await broker.produce('orders', [{ key: '1', value: '{"id":' }, order('1')])

    await settled(broker)
    await expect(broker).toReceiveRecord('inventory.dead-letters', {
      value: '{"id":',
      headers: { error: 'the value is not JSON' },
    })
    expect(shop.mailer.mails).toHaveLength(1)
  })
})

describe('lost answers', () => {
  test('a payment is stored once, although its producer has to send it again', async ({
    broker,
    shop,
  }) => {
    // The broker stores the record, and closes the connection instead of answering.
    const lost = broker.faults.add({
      api: 'Produce',
      topic: 'payments',
      times: 1,
      action: { drop: 'after' },
    })

    await broker.produce('orders', [order('1')])

    await settled(broker)
    expect(lost.fired).toBe(1)
    expect(await broker.records('payments')).toHaveLength(1)
    expect(shop.mailer.mails).toHaveLength(1)
  })

  test('an order whose offset is not committed comes again, and counts once', async ({
    broker,
    shop,
  }) => {
    // The group is about to deal out its partitions anew, and refuses the commit.
    broker.faults.add({
      api: 'OffsetCommit',
      topic: 'orders',
      times: 1,
      action: { error: 'REBALANCE_IN_PROGRESS' },
    })

    await broker.produce('orders', [order('1')])

    await broker.waitForRecords('reservations', { count: 2, ...PATIENT })
    await settled(broker)
    expect(shop.stock.get('tea')).toBe(98)
    expect(shop.mailer.mails).toHaveLength(1)
  })
})

describe('a cluster', () => {
  clusterTest('loses the leader of the payments, and no order', async ({ cluster, shop }) => {
    const orders = Array.from({ length: 30 }, (_, index) => order(String(index)))
    await cluster.produce('orders', orders.slice(0, 15))
    await cluster.waitForRecords('payments', PATIENT)

    const leader = await cluster.leaderOf('payments', 0)
    await leader.kill()
    await cluster.produce('orders', orders.slice(15))

    await settled(cluster)
    expect(await cluster.leaderOf('payments', 0)).not.toBe(leader)
    expect(shop.bank.charges.size).toBe(30)
    expect(shop.stock.get('tea')).toBe(40)
    expect(shop.mailer.mails).toHaveLength(30)
  })
})

describe('time', () => {
  test('after eight days without the services, they read all again and do nothing twice', async ({
    broker,
    shop,
  }) => {
    await broker.produce('orders', [order('1')])
    await settled(broker)
    await shop.stop()

    // Kafka forgets the offsets of a group that has been empty for seven days.
    await broker.clock.advance('8d')
    await shop.start()

    await settled(broker)
    expect(await broker.records('reservations')).toHaveLength(2)
    expect(shop.stock.get('tea')).toBe(98)
    expect(shop.mailer.mails).toHaveLength(1)
  })

  test('dead letters outlive the orders', async ({ broker, shop }) => {
    await broker.produce('orders', [order('1', { quantity: -1 })])
    await settled(broker)
    await shop.stop()

    await broker.clock.advance('30d')

    expect(await broker.records('orders')).toEqual([])
    await expect(broker).toReceiveRecord('inventory.dead-letters', { key: '1' })
  })
})
