import { afterAll, beforeAll, expect, it } from 'vitest'
import { startTestBroker, type TestBroker } from '../../../start-broker.ts'
import { tool } from './tool-run.ts'

let broker: TestBroker
beforeAll(async () => {
  broker = await startTestBroker({
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  })
})
afterAll(() => broker.close())

const ottla = (line: string, ...more: string[]) =>
  tool([...line.split(' '), ...more, '--bootstrap-server', `127.0.0.1:${broker.port}`])
const stored = () => broker.context.metadata.current.acls.size

it.each([
  ['--deny', 'user:bob', 'did you mean User:bob?'],
  ['--deny', 'User: bob', 'did you mean User:bob?'],
  ['--deny', 'CN=bob, O=shop', 'did you mean User:CN=bob,O=shop?'],
  ['--deny', 'spiffe://a/b', 'did you mean User:spiffe://a/b?'],
  ['--deny', 'bob,eve', 'name each user on its own'],
  ['-t', '*.pii', 'no ACL can match the end of a name'],
  ['--deny', 'team-*', 'users have no prefixes'],
  ['--host', 'localhost', 'did you mean 127.0.0.1 or ::1?'],
  ['--host', '192.0.2.0/24', 'must be one IP address'],
  ['--host', '0.0.0.0', "did you mean '*'?"],
  ['--host', '::ffff:192.0.2.1', 'as in IPv4'],
  ['--host', '192.0.2.01', 'did you mean 192.0.2.1?'],
  ['-t', 'pub*.eu', 'did you mean the prefix pub?'],
  ['-t', 'a,b', 'name each topic on its own'],
  ['--operation', 'cluster-action', 'a topic has no operation cluster-action, only read, write'],
  ['--transactional-id', 'shop', 'a transactional-id has no operation read'],
])('acl create refuses %s %s', async (option, value, words) => {
  const line = 'acl create --deny ann --operation read -t orders'
  const { code, stderr } = await ottla(line, option, value)
  expect(stderr).toContain(words)
  expect([code, stored()]).toEqual([2, 0])
})

it('acl create gives each resource the operations that it has', async () => {
  const line = 'acl create --operation read --operation write -t a -g b --host 0:0:0:0:0:0:0:1'
  expect(await ottla(line, '--allow', 'CN=Ann B,O=a\\, b=c')).toMatchObject({ code: 0 })
  expect(stored()).toBe(3)
  await ottla('acl delete -t a -g b')
})

it("Kafka's tool stores what cannot match, and ours lists and deletes it", async () => {
  const added = 'kafka-acls --add --deny-principal user:bob --deny-host localhost --topic pub*'
  expect(await ottla(added)).toMatchObject({ code: 0 })
  expect((await ottla('acl list')).stdout).toMatch(/^user:bob .* pub\* \(literal\) +localhost$/m)
  await ottla('acl delete --deny user:bob --host localhost -t pub*')
  expect(stored()).toBe(0)
})
