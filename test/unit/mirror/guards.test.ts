import { describe, expect, it } from 'vitest'
import { ErrorCode, type NewMirror } from '#protocol'
import { mirrorAction } from '../../../src/client/mirrors.ts'
import type { Network } from '../../../src/env/env.ts'
import { NodeClock } from '../../../src/env/node/clock.ts'
import { HostNames } from '../../../src/env/node/net/host-names.ts'
import { NodeNetwork } from '../../../src/env/node/net/network.ts'
import { NodeRandom } from '../../../src/env/node/random.ts'
import { quietLogger } from '../../../src/env/quiet-logger.ts'
import { refuseSourceAddress, sourceClient } from '../../../src/mirror/source.ts'
import { noHttp } from '../../no-http.ts'
import { type LogLine, recordingLogger } from '../recording-logger.ts'
import { eventually, oneBroker, Side } from './side.ts'

const SECURED = {
  'sasl.enabled.mechanisms': 'PLAIN',
  'ottla.sasl.users': 'root:root-secret,ann:ann-secret',
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:root',
}

const loginOf = (user: string) => ({
  'security.protocol': 'SASL_PLAINTEXT',
  'sasl.username': user,
  'sasl.password': `${user}-secret`,
})

const sourceLogin = (login: Record<string, string>) =>
  Object.entries(login).flatMap(([key, value]) => ['--source-property', `${key}=${value}`])

const NO_MIRROR: NewMirror = {
  properties: [],
  topics: [],
  patterns: ['.*'],
  excludedPatterns: [],
  copiesAcls: true,
  replaces: false,
}

describe('creating a mirror', () => {
  it('is refused with one reason, and leaves nothing behind', async () => {
    const [source, copy] = await Promise.all([oneBroker(), oneBroker({ 'ottla.mirrors.max': '1' })])
    for (const side of [source, copy]) await side.create('orders')
    await copy.write('orders', ['own'])
    const refusalOf = async (words: string) => {
      const { code, stderr } = await copy.ottla(`mirror create ${words}`)
      expect(code).not.toBe(0)
      expect(stderr).toMatch(/^ottla: .*\n$/)
      return stderr
    }
    const from = `-s ${source.address}`
    expect(await refusalOf(`m ${from}`)).toContain(
      'orders: it already exists here, and is not empty',
    )
    expect(await refusalOf(`m ordres ${from}`)).toContain('ordres: the source has no such topic')
    expect(await refusalOf(`m -s ${copy.address}`)).toContain('this cluster itself')
    expect(await refusalOf(`m ${from} -p (`)).toContain('not a regular expression')
    const large = ` -p ${'x{1000}'.repeat(8)}`.repeat(3)
    expect(await refusalOf(`m ${from}${large}`)).toContain('20000 characters together')
    expect(await refusalOf(`m __consumer_offsets ${from}`)).toContain('internal')
    expect(await refusalOf(`a/b ${from}`)).toContain('the name of a mirror')
    expect(await refusalOf('m')).toContain('--source is needed')
    expect(await copy.must('mirror list')).toBe('no mirrors\n')
    await copy.write('orders', ['still writable'])

    await copy.must(`mirror create m ${from} -x orders`)
    expect(await refusalOf(`m ${from}`)).toContain('the mirror m exists')
    expect(await refusalOf(`n ${from}`)).toContain('ottla.mirrors.max')
  })

  it('takes a source with the id of this cluster only if that is a rehearsal', async () => {
    const id = { 'ottla.cluster.id': 'the-same' }
    const rehearsing = { 'ottla.rehearsal': 'true', ...id }
    const [copy, twin, past] = await Promise.all([id, id, rehearsing].map((it) => oneBroker(it)))
    const { stderr } = await copy.ottla(`mirror create m -s ${twin.address}`)
    expect(stderr).toContain('has the same id: the-same')
    await past.create('orders')
    await past.write('orders', ['old'])
    await copy.must(`mirror create m orders -s ${past.address}`)
    await eventually(() => copy.range('orders')).toEqual([0, 1])
  })

  it('needs permissions on both sides, copies ACLs, and tells no secret', {
    tags: 'system',
  }, async () => {
    const lines: LogLine[] = []
    const login = loginOf('root')
    const [source, copy] = await Promise.all([
      oneBroker(SECURED, { login }),
      oneBroker(
        { ...SECURED, 'ottla.audit.log.enable': 'true' },
        { login, logger: recordingLogger(lines) },
      ),
    ])
    await source.create('orders')
    const create = (side: Side, user: Record<string, string>) =>
      side.ottla(`mirror create m orders -s ${source.address}`, ...sourceLogin(user))
    const refusal = async () => (await create(copy, loginOf('ann'))).stderr
    const allow = (what: string) => source.must(`acl create --allow ann --operation ${what}`)

    const ann = await Side.at(copy.address, loginOf('ann'))
    expect((await create(ann, login)).stderr).toContain('Alter on the cluster')
    expect((await ann.ottla('mirror list')).stderr).toContain('Describe on the cluster')
    const wrong = await create(copy, { ...login, 'sasl.password': 'wrong-secret' })
    expect(wrong.stderr).toContain('the credentials are refused')
    expect(await refusal()).toContain('lacks the permission Read')
    await allow('describe --topic orders')
    expect(await refusal()).toContain('lacks the permission DescribeConfigs')
    await allow('describe-configs --topic orders')
    expect(await refusal()).toContain('lacks the permission Read')
    await allow('read --topic orders')
    expect(await refusal()).toContain('--no-acls')
    await allow('describe --cluster')
    await allow('read --group app')
    await allow('read --topic unrelated')
    await copy.must('acl create --allow bob --operation read --group app')
    const created = await create(copy, loginOf('ann'))
    expect(created.code, created.stderr).toBe(0)
    expect(created.stdout).toMatch(
      /note: users .* not copied.*\nnote: ACLs on the cluster .* has 1\n/,
    )

    const acls = () =>
      [...copy.broker().context.metadata.current.acls.values()]
        .map(({ principal, resourceName }) => `${principal} ${resourceName}`)
        .sort()
    const ofOrders = Array.from({ length: 3 }, () => 'User:ann orders')
    expect(acls()).toEqual(['User:ann app', ...ofOrders, 'User:bob app'])
    await source.must('acl delete --group app')
    await eventually(acls).toEqual([...ofOrders, 'User:bob app'])
    expect(JSON.stringify([lines, wrong, created, await copy.mirror()])).not.toContain('-secret')
  })

  it('names the prefix ACLs that it leaves out', { tags: 'system' }, async () => {
    const login = loginOf('root')
    const [source, copy] = await Promise.all([1, 2].map(() => oneBroker(SECURED, { login })))
    await source.create('shop.orders')
    await source.must('acl create --allow ann -t shop.* -t billing.* -t wiki.* -g other.*')
    const create = `mirror create m -s ${source.address}`
    const note = 'prefix ACLs that match no copied topic are not copied; create those that you need'
    expect(await copy.must(create, ...sourceLogin(login))).toContain(
      `${note} here: billing.*, wiki.*\n`,
    )

    await source.create('billing.invoices')
    await eventually(() => copy.must('mirror describe m')).toContain(`${note} here: wiki.*\n`)
    await copy.must('acl create --allow ann -t wiki.*')
    await eventually(() => copy.must('mirror describe m')).not.toContain(note)
    await source.must('acl create --allow bob -t wiki.*')
    const { stdout, stderr } = await copy.ottla('mirror stop m --quiet-time 1')
    expect(stdout + stderr).toContain(`${note} here: wiki.*\n`)
  })

  it('takes no path, no variable, and no change that only nodes may ask for', async () => {
    const copy = await oneBroker()
    const connection = await copy.client.anyBroker()
    for (const key of ['ssl.truststore.location', 'ssl.key.location', 'config.providers']) {
      const properties = [['bootstrap.servers', copy.address] as const, [key, 'x'] as const]
      await expect(
        mirrorAction(connection, 'create', 'm', { ...NO_MIRROR, properties }),
      ).rejects.toThrow(`does not take the property ${key}`)
    }
    const code = ErrorCode.CLUSTER_AUTHORIZATION_FAILED
    const define = { type: 'define', mirror: NO_MIRROR, sourceClusterId: 'x' } as const
    await expect(mirrorAction(connection, 'alter', 'm', define)).rejects.toMatchObject({ code })
    await expect(mirrorAction(connection, 'status', 'm', null)).rejects.toMatchObject({ code })
    for (const text of ['', 'null', '[]', '{"properties":[1]}', '{"properties":[],"topics":1}']) {
      const request = { action: 'create', name: 'm', details: Buffer.from(text) }
      const { errorCode } = await connection.requestIn(0, 'OttlaMirror', request)
      expect(errorCode).toBe(ErrorCode.INVALID_REQUEST)
    }
  })
})

describe('the addresses of a source', () => {
  it.each(['169.254.169.254', '::ffff:169.254.0.1', 'fe80::1', 'fd00:ec2::254', '0.0.0.0'])(
    'must not be %s',
    (address) => expect(refuseSourceAddress(address)).toContain('link-local or metadata'),
  )

  it.each(['127.0.0.1', '10.1.2.3', '::1'])('may be %s', (address) =>
    expect(refuseSourceAddress(address)).toBeUndefined(),
  )

  it('are checked after a name is resolved', async () => {
    const names = new HostNames(async () => [{ address: '169.254.169.254', family: 4 }])
    await expect(names.allowedLookup('kafka', refuseSourceAddress)).rejects.toMatchObject({
      code: 'EACCES',
    })
  })

  it('are checked by the network before it dials', async () => {
    const { address } = await oneBroker()
    const real = new NodeNetwork({ logger: quietLogger })
    const guards: unknown[] = []
    const network: Network = {
      listen: (...place) => real.listen(...place),
      connect: (host, port, tls, refuse) => {
        guards.push(refuse)
        return real.connect(host, port, tls, () => 'is refused')
      },
    }
    const host = {
      clock: new NodeClock(),
      env: { http: noHttp, network, random: new NodeRandom() },
    }
    const properties = new Map([['bootstrap.servers', address]])
    const source = await sourceClient(host, { name: 'm', properties })
    await expect(source.metadata([])).rejects.toThrow('127.0.0.1 is refused')
    expect(guards).toEqual([refuseSourceAddress])
  })
})
