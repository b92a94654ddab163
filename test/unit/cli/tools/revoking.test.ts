import { afterAll, beforeAll, expect, it } from 'vitest'
import { startGuardedGateway, type TestGateway } from '../../gateways/gateway.ts'
import { tool } from './tool-run.ts'

let gateway: TestGateway
beforeAll(async () => {
  const properties = {
    'delegation.token.secret.key': 'key',
    'ottla.metrics.port': 0,
    'allow.everyone.if.no.acl.found': true,
  }
  gateway = await startGuardedGateway({ http: false, properties })
})
afterAll(() => gateway.close())

function ottla(line: string, username = 'admin', password = 'admin-secret', mechanism = 'PLAIN') {
  const login = Object.entries({ username, password, mechanism }).map(
    ([k, v]) => `-Xsasl.${k}=${v}`,
  )
  const cluster = ['-b', gateway.broker.bootstrapServers, '-Xsecurity.protocol=SASL_PLAINTEXT']
  return tool([...line.split(' '), ...cluster, ...login])
}

it('a new password replaces the old one of each mechanism, or says which is left', async () => {
  const works = async (password: string) =>
    (await ottla('topic list', 'shop', password, 'SCRAM-SHA-256')).code === 0
  await ottla('user create shop -p old --mechanism SCRAM-SHA-256')
  const { stderr } = await ottla('user update shop -p new')
  expect([await works('old'), await works('new')]).toEqual([false, true])
  expect(stderr).toContain('open connections of shop go on until they close')
  const partly = await ottla('user update shop -p newer --mechanism SCRAM-SHA-512')
  expect(partly.stderr).toContain('keeps the old password for SCRAM-SHA-256')
})

it('a deletion names the tokens and the configured password that outlast it', async () => {
  await ottla('user create ann -p stored')
  const owner = { ownerPrincipalType: 'User', ownerPrincipalName: 'ann' }
  await gateway.client.send('CreateDelegationToken', { ...owner, renewers: [], maxLifetimeMs: -1 })
  const { code, stderr } = await ottla('user delete ann')
  expect(stderr).toMatch(/ottla\.sasl\.users.*ann still has 1 delegation token/s)
  expect(code).toBe(0)
})

it('a delete that matches nothing names the wider ACLs, which the list has too', async () => {
  await ottla('acl create --allow shop --allow bank -t shop.*')
  await ottla('acl create --allow * --operation write --operation read -t *')
  await ottla('acl create --allow shop -t other')
  const { stdout, stderr } = await ottla('acl delete --allow shop --operation write -t shop.orders')
  expect(stdout).toContain('nothing was deleted')
  const wider = stderr.match(/(?<=still applies: ).*/g)!.sort()
  expect(wider).toEqual([
    "--allow 'User:*' --operation write --topic '*'",
    "--allow User:shop --operation all --topic 'shop.*'",
  ])
  const listed = async () =>
    JSON.parse((await ottla('acl list -t shop.orders -t shop.items -o json')).stdout)
  expect(await listed()).toHaveLength(4)
  for (const options of wider) await ottla(`acl delete ${options.replaceAll("'", '')}`)
  expect(await listed()).toHaveLength(2)
  expect((await ottla('acl delete --allow shop --operation write -t shop.orders')).stderr).toBe('')
})

it('a delete says if a setting gives the right all the same', async () => {
  await ottla('acl create --allow admin -g reports')
  const { stderr } = await ottla('acl delete --allow admin -g reports')
  expect(stderr).toMatch(/User:admin is in super\.users.*reports has no ACL left/s)
})

it('cluster info names a port that needs no login', async () => {
  expect((await ottla('cluster info')).stdout).toMatch(/^metrics +\d+ +read the names of topics/m)
})
