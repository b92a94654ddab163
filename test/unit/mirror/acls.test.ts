// Nobody may do more here through a mirror's ACLs than at its source.
import { describe, expect, it } from 'vitest'
import { createAcls } from '../../../src/client/acls.ts'
import { Operation, PatternType, Permission, ResourceType } from '../../../src/security/acls/acl.ts'
import { Authorizer } from '../../../src/security/acls/authorizer.ts'
import { user } from '../../../src/security/principal.ts'
import { eventually, type OneBroker, oneBroker } from './side.ts'

const GUARDED = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
}
const EVERYONE = { 'allow.everyone.if.no.acl.found': 'true' }

const pair = (ofCopy = {}) =>
  Promise.all([oneBroker(GUARDED), oneBroker({ ...GUARDED, ...ofCopy })])
const imageOf = (side: OneBroker) => side.broker().context.metadata.current
const mirror = (copy: OneBroker, source: OneBroker, words = 'm') =>
  copy.must(`mirror create ${words} -s ${source.address}`)

/** Returns those of the names that ann may see. */
function open(side: OneBroker, names: string, type: ResourceType = ResourceType.TOPIC): string {
  const allowWithoutAcls = side.broker().context.config.get('allow.everyone.if.no.acl.found')
  const access = new Authorizer({ superUsers: '', allowWithoutAcls }).accessOf(
    { principal: user('ann'), remoteAddress: '127.0.0.1' },
    imageOf(side).acls,
  )
  return names
    .split(' ')
    .filter((name) => access.may(Operation.DESCRIBE, type, name))
    .join(' ')
}

describe("a mirror's ACLs", { tags: 'system' }, () => {
  it('keep their wildcards in an empty cluster, with the denials of later topics', async () => {
    const [source, copy] = await pair()
    await source.create('orders')
    await source.must('acl create --allow ann -t * -g * --transactional-id *')
    await source.must('acl create --deny ann -t hr.* -t board')
    await copy.create('_ottla_queries')
    await mirror(copy, source)
    // What applications create here during the move takes no wildcard away.
    await copy.create('new')
    await copy.commit('new', 'new', 0)
    await source.must('acl create --deny ann -t new')
    await copy.synced()
    await copy.must('mirror stop m --quiet-time 1')
    expect(open(copy, 'orders later new hr.salaries board')).toBe('orders later')
    expect(open(copy, 'new later', ResourceType.GROUP)).toBe('new later')
    expect(open(copy, 'later', ResourceType.TRANSACTIONAL_ID)).toBe('later')
  })

  it("open none of this cluster's own topics, groups and transactional ids", async () => {
    const [source, copy] = await pair()
    for (const topic of ['shop.orders', 'shop.cards', 'wiki.pages']) await source.create(topic)
    await source.commit('app', 'shop.orders', 0)
    await source.must('acl create --allow ann -t * -t shop.* -t wiki.* -g * -g mine')
    await source.must('acl create --allow ann --transactional-id *')
    await source.must('acl create --deny ann -t shop.cards -t wiki.secret')
    await source.must('acl create --deny bob -t shop.own')
    await copy.create('shop.own')
    await copy.commit('mine', 'shop.own', 0)
    await (await copy.begin('mine', 'shop.own', 'a')).abort()
    expect(await mirror(copy, source)).toContain('topic * for User:ann, topic shop.* for User:ann')
    const topics = 'shop.orders shop.cards shop.own shop.later wiki.later wiki.secret'
    expect(open(copy, topics)).toBe('shop.orders wiki.later')
    expect(open(copy, 'app mine', ResourceType.GROUP)).toBe('app')
    expect(open(copy, 'mine', ResourceType.TRANSACTIONAL_ID)).toBe('')
    expect(await copy.must('acl list')).not.toContain('bob')

    await source.create('shop.later')
    await eventually(() => open(copy, 'shop.later')).toBe('shop.later')
    await source.must('acl delete --allow ann')
    await eventually(() => open(copy, topics)).toBe('')
  })

  it('open no topic of another source', async () => {
    const [[source, copy], other] = await Promise.all([pair(), oneBroker(GUARDED)])
    await Promise.all([source.create('orders'), other.create('board')])
    await source.must('acl create --allow ann -t *')
    await mirror(copy, source)
    await source.close()
    const { stdout } = await copy.ottla(`mirror create n -s ${other.address}`)
    expect(stdout).toContain('the mirror m still allows User:ann the topic *')
    expect(imageOf(copy).topicsByName.has('board')).toBe(false)
    await source.start()
    await eventually(() => imageOf(copy).topicsByName.has('board')).toBe(true)
    expect(open(copy, 'orders board')).toBe('orders')
  })

  it('keep others out of later topics where those without ACLs are open', async () => {
    const [source, copy] = await pair(EVERYONE)
    await source.must('acl create --allow bob -t hr.* -t board')
    await mirror(copy, source)
    expect(open(copy, 'hr.salaries board other')).toBe('other')
  })

  it('come with their denials first, and before a new topic', async () => {
    const [source, copy] = await pair({ 'ottla.acls.max': '3' })
    await copy.must('acl create --allow bob -t a -t b')
    await source.create('board')
    await source.must('acl create --allow ann -t *')
    await source.must('acl create --deny ann -t board')
    const { stdout } = await copy.ottla(`mirror create m -s ${source.address}`)
    expect(stdout).toContain('ACLs are not copied: there are 3 ACLs at most')
    expect(open(copy, 'board other')).toBe('')
    expect(imageOf(copy).topicsByName.has('board')).toBe(false)
    await copy.must('acl delete --allow bob')
    await eventually(() => imageOf(copy).topicsByName.has('board')).toBe(true)
    expect(open(copy, 'board other')).toBe('other')
  })

  it('lose a denial only with the allowances that it limits', async () => {
    const [source, copy] = await pair()
    await source.create('shop.orders')
    await source.must('acl create --allow ann -t shop.*')
    await source.must('acl create --deny ann --deny bob -t shop.cards')
    await mirror(copy, source)
    await copy.must('mirror stop m shop.orders --force')
    await copy.synced()
    await source.must('acl delete --allow ann --deny ann --deny bob')
    await eventually(() => copy.must('acl list')).not.toContain('bob')
    expect(open(copy, 'shop.orders shop.cards')).toBe('shop.orders')
  })

  it('come with the denials of a topic that an earlier mirror had stopped', async () => {
    const [source, copy] = await pair()
    await source.create('orders')
    await mirror(copy, source, 'earlier')
    await copy.must('mirror stop earlier --force')
    await copy.must('topic delete orders')
    await source.must('acl create --allow * --deny ann -t orders')
    await mirror(copy, source)
    expect(open(copy, 'orders')).toBe('')
  })

  it('hold records back from a cluster that has lost its authorizer', async () => {
    const settings = { ...GUARDED }
    const [source, copy] = await Promise.all([oneBroker(GUARDED), oneBroker(settings)])
    await source.create('orders')
    await mirror(copy, source)
    await copy.close()
    await source.must('produce orders -v secret')
    settings['authorizer.class.name'] = ''
    await copy.start()
    const described = async () => (await copy.ottla('mirror describe m')).stdout
    await eventually(described).toMatch(/orders.*this cluster has no authorizer/)
    expect(await copy.must('consume orders --from start --exit')).not.toContain('secret')
  })

  it('are refused where they would have no effect', async () => {
    const [[source, copy], unguarded] = await Promise.all([pair(), oneBroker()])
    const refusal = async (side: OneBroker) =>
      (await side.ottla(`mirror create m -s ${source.address}`)).stderr
    expect(await refusal(unguarded)).toMatch(/Set authorizer.class.name=.*--no-acls/)
    await mirror(unguarded, source, 'm --no-acls')
    const denial = {
      resourceType: ResourceType.TOPIC,
      resourceName: 'board',
      patternType: PatternType.LITERAL,
      operation: Operation.READ,
      permissionType: Permission.DENY,
    }
    for (const [principal, host] of [
      ['Group:interns', '*'],
      ['User:ann', '192.0.2.0/24'],
    ]) {
      await createAcls(source.client, [{ ...denial, principal, host }])
      expect(await refusal(copy)).toContain(
        `${principal} from ${host} on the topic board would deny`,
      )
      await source.must('acl delete -t board')
    }
  })
})
