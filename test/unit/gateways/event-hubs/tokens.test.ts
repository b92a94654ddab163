import * as fc from 'fast-check'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { createToken } from '../../../../src/client/delegation-tokens.ts'
import { EMULATOR_LOGIN } from '../../../../src/config/event-hubs.ts'
import { startBroker } from '../../../../src/embed/index.ts'
import { passwordOf, startGuardedGateway, type TestGateway } from '../gateway.ts'
import { bearer, newUser, WITH_OAUTH } from '../users.ts'
import { connected } from './clients.ts'
import { event, partitionOf, signature } from './wire-client.ts'

let gateway: TestGateway
beforeAll(async () => {
  const properties = {
    ...WITH_OAUTH,
    'delegation.token.secret.key': 'secret',
    'connection.failed.authentication.delay.ms': 0,
  }
  gateway = await startGuardedGateway({ http: false, eventHubs: true, properties })
})
afterAll(() => gateway.close())

const keyOf = (username: string) => ({ username, password: passwordOf(username) })
const ADMIN = keyOf('admin')
const opened = (user?: string) => connected(gateway.broker).open(user ? keyOf(user) : undefined)

it('a signature needs the key, and holds only for its resource and its time', async () => {
  const [hub, client] = [await gateway.topic(), await opened()]
  const good = signature(hub, ADMIN)
  for (const [token, reason] of [
    [signature(hub, { ...ADMIN, password: 'other' }), 'is invalid'],
    [signature(hub, EMULATOR_LOGIN), 'is invalid'],
    [good.replace('se=', 'se=1'), 'is invalid'],
    [good.replace('sig=', 'x='), 'needs the fields'],
    [signature(hub, ADMIN, -2), 'has expired'],
    [signature(hub.slice(0, -1), ADMIN), 'and not for'],
    ['nonsense', 'does not accept'],
  ]) {
    await expect(client.putToken(hub, token)).rejects.toThrow(RegExp(`unauthorized-.* ${reason}`))
  }
  await expect(client.putToken('', good)).rejects.toThrow('and not for')
  await expect(client.attach(false, hub)).rejects.toThrow('is missing')
  await client.putToken(hub.toUpperCase(), good)
  await (await client.attach(false, `amqps://hubs/${hub}/Partitions/0`)).send(event('x'))
  await expect(client.attach(false, await gateway.topic())).rejects.toThrow('is missing')
})

it('a signature opens one hub, among topics whose names differ only in case', async () => {
  const spellings = ['ab', 'Ab', 'aB', 'AB']
  const story = fc.record({
    existing: fc.subarray(spellings, { minLength: 1 }),
    signed: fc.constantFrom(...spellings),
    below: fc.constantFrom('', '/Partitions/0'),
  })
  let runs = 0
  const property = fc.property(story, async ({ existing, signed, below }) => {
    const [client, run] = [await opened(), ++runs]
    await gateway.broker.createTopics(existing.map((name) => `${name}-${run}`))
    const token = signature(`${signed}-${run}${below.toLowerCase()}`, ADMIN)
    const open: string[] = []
    for (const name of existing) {
      const path = `${name}-${run}${below}`
      const attached = client.putToken(path, token).then(() => client.attach(false, path))
      await attached.then(
        () => open.push(name),
        (error) => expect(error.message).toContain('amqp:unauthorized-access'),
      )
    }
    expect(open).toEqual(existing.length === 1 ? existing : existing.filter((it) => it === signed))
  })
  await fc.assert(property, { numRuns: Number(process.env['OTTLA_TEST_RUNS'] ?? 25) })
})

it('a connection keeps the signatures of such topics apart, also of one made later', async () => {
  const client = await opened()
  await gateway.broker.createTopics(['Orders'])
  await client.putToken('Orders', signature('orders', ADMIN))
  const first = await client.attach(false, 'Orders')
  await gateway.broker.createTopics(['orders'])
  await expect(first.ended()).rejects.toThrow('amqp:unauthorized-access')
  for (const hub of ['Orders', 'orders']) await client.putToken(hub, signature(hub, ADMIN))
  for (const hub of ['Orders', 'orders']) await (await client.attach(false, hub)).send(event('x'))
})

it('a link ends with its token, unless that is renewed', async () => {
  const client = await opened()
  const hubs = [await gateway.topic(), await gateway.topic()]
  const links = []
  for (const hub of hubs) {
    await client.putToken(hub, signature('', ADMIN))
    links.push(await client.attach(false, hub))
  }
  const short = signature('', ADMIN, 3)
  for (const hub of hubs) await client.putToken(hub, short)
  await client.putToken(hubs[0], signature('', ADMIN))
  await expect(links[1].ended()).rejects.toThrow('has expired')
  await links[0].send(event('x'))
})

it('a delegation token signs for its owner, and OAuth names a user', async () => {
  const [hub, client] = [await gateway.topic(), await opened()]
  const { tokenId: username, hmac } = await createToken(gateway.client, [], -1, 'User:bob')
  await client.putToken('', signature('', { username, password: hmac.toString('base64') }))
  await expect(client.attach(false, hub)).rejects.toThrow('User:bob has no ACL to WRITE')
  await client.putToken('', bearer('eve').slice('Bearer '.length))
  await expect(client.attach(false, hub)).rejects.toThrow('User:eve has no ACL to WRITE')
})

it('a link ends when its right is revoked, and a connection when its user is deleted', async () => {
  const [hub, user] = [await gateway.topic(), await newUser(gateway)]
  const client = await opened(user.name)
  const [sender, receiver] = [
    await client.attach(false, hub),
    await client.attach(true, partitionOf(hub)),
  ]
  await user.revoke('GROUP')
  await expect(receiver.ended()).rejects.toThrow('no ACL to READ the group $Default')
  await sender.send(event('x'))
  await user.delete()
  await expect(sender.ended()).rejects.toThrow('The user is deleted')
  await expect.poll(() => client.socket.destroyed).toBe(true)
})

it('the quotas of a user refuse its events, and hold back those for it', async () => {
  const [hub, { name }] = [await gateway.topic(), await newUser(gateway)]
  await gateway.limit(name, 'producer_byte_rate', 1_000)
  await gateway.limit(name, 'consumer_byte_rate', 1_000)
  const client = await opened(name)
  const sender = await client.attach(false, hub)
  await sender.send(event('x'.repeat(500_000)))
  await expect(sender.send(event('y'))).rejects.toThrow('com.microsoft:server-busy')
  const receiver = await client.attach(true, partitionOf(hub))
  expect(await receiver.flow(2).text()).toHaveLength(500_000)
  await gateway.broker.produce(hub, ['held'])
  const free = await (await opened('admin')).attach(true, partitionOf(hub))
  await free.flow(2).text()
  expect(await free.text()).toBe('held')
  await receiver.flow(2, { echo: true }).next('flow')
  expect(client.frames.filter((frame) => frame.name === 'transfer')).toEqual([])
  await gateway.limit(name, 'consumer_byte_rate', undefined)
  expect(await receiver.text()).toBe('held')
})

it('without users, the key of the emulator is checked', async () => {
  const broker = await startBroker({ eventHubs: true })
  onTestFinished(() => broker.close())
  const wrong = { ...EMULATOR_LOGIN, password: 'other' }
  await expect(connected(broker).open(wrong)).rejects.toThrow('refused')
  const client = await connected(broker).open()
  await expect(client.putToken('', signature('', wrong))).rejects.toThrow('is invalid')
})
