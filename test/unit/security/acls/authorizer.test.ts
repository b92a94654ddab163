import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { OWN_TOPICS } from '../../../../src/config/own-topics.ts'
import {
  type Acl,
  aclKey,
  Operation,
  PatternType,
  Permission,
  passes,
  ResourceType,
} from '../../../../src/security/acls/acl.ts'
import { type Access, Authorizer } from '../../../../src/security/acls/authorizer.ts'
import { configuredAuthorizer } from '../../../../src/security/acls/configured-authorizer.ts'
import { mayManageTopic } from '../../../../src/security/acls/topic-rights.ts'
import { user } from '../../../../src/security/principal.ts'

const { TOPIC, GROUP, CLUSTER } = ResourceType
const { READ, WRITE, DESCRIBE, ALTER_CONFIGS, DESCRIBE_CONFIGS, ALL, CREATE } = Operation

function allow(changes: Partial<Acl> = {}): Acl {
  return {
    resourceType: TOPIC,
    resourceName: 'orders',
    patternType: PatternType.LITERAL,
    principal: 'User:ann',
    host: '*',
    operation: READ,
    permissionType: Permission.ALLOW,
    ...changes,
  }
}

const deny = (changes: Partial<Acl> = {}) => allow({ permissionType: Permission.DENY, ...changes })
const mapOf = (acls: readonly Acl[]) => new Map(acls.map((acl) => [aclKey(acl), acl]))

interface Setting {
  readonly name?: string
  readonly host?: string
  readonly superUsers?: string
  readonly allowWithoutAcls?: boolean
}

function access(acls: readonly Acl[], setting: Setting = {}): Access {
  const { name = 'ann', host = '10.0.0.1', superUsers = '', allowWithoutAcls = false } = setting
  const authorizer = new Authorizer({ superUsers, allowWithoutAcls })
  return authorizer.accessOf({ principal: user(name), remoteAddress: host }, mapOf(acls))
}

describe('the authorizer', () => {
  it('allows what an ACL allows, and nothing else', () => {
    const ann = access([allow()])
    expect(ann.may(READ, TOPIC, 'orders')).toBe(true)
    expect(ann.may(WRITE, TOPIC, 'orders')).toBe(false)
    expect(ann.may(READ, TOPIC, 'orders2')).toBe(false)
    expect(ann.may(READ, GROUP, 'orders')).toBe(false)
    expect(access([allow()], { name: 'zoe' }).may(READ, TOPIC, 'orders')).toBe(false)
  })

  it('lets only nodes, and those with an ACL for it, write to the topic of the queries', () => {
    const mayWrite = (acls: Acl[], allowWithoutAcls = false) =>
      access(acls, { allowWithoutAcls }).may(WRITE, TOPIC, '_ottla_queries')
    const all = allow({ operation: ALL, resourceName: '*' })
    const under = (resourceName: string) =>
      allow({ operation: WRITE, patternType: PatternType.PREFIXED, resourceName })
    const ofNode = allow({ operation: ALL, resourceType: CLUSTER, resourceName: 'kafka-cluster' })
    expect(mayWrite([all, under('_')])).toBe(false)
    expect(mayWrite([{ ...ofNode, principal: 'User:node' }], true)).toBe(false)
    expect(mayWrite([all, under('_ottla_quer')])).toBe(true)
    expect(mayWrite([all, ofNode])).toBe(true)
    expect(mayWrite([ofNode])).toBe(false)
  })

  it('guards all topics of services in that way, for every operation', () => {
    const all = access([allow({ operation: ALL, resourceName: '*' })])
    const own = allow({
      operation: ALL,
      patternType: PatternType.PREFIXED,
      resourceName: '_ottla_',
    })
    const topics = [...Object.values(OWN_TOPICS).map(({ name }) => name), '_ottla_query_state_q']
    for (const topic of topics) {
      for (const operation of Object.values(Operation).filter((code) => code > ALL)) {
        expect([topic, operation, all.may(operation, TOPIC, topic)]).not.toContain(true)
        expect(access([own]).may(operation, TOPIC, topic)).toBe(true)
      }
    }
    expect(all.may(READ, TOPIC, '_schemas')).toBe(true)
  })

  it.each(['CREATE', 'DELETE'] as const)('does not let %s on the cluster reach them', (name) => {
    const cluster = { resourceType: CLUSTER, resourceName: 'kafka-cluster' }
    const creator = access([allow({ operation: Operation[name], ...cluster })])
    expect(mayManageTopic(creator, name, 'orders')).toBe(true)
    expect(mayManageTopic(creator, name, '_ottla_queries')).toBe(false)
    const node = access([allow({ operation: ALL, ...cluster })])
    expect(mayManageTopic(node, name, '_ottla_queries')).toBe(true)
  })

  it.each(['ottla-webhook-a-1', 'ottla-webhooks', 'ottla-queries', 'ottla-connectors-standalone'])(
    'lets a wildcard describe the group %s, but not join or change it',
    (group) => {
      const { GROUP } = ResourceType
      const all = access([allow({ operation: ALL, resourceType: GROUP, resourceName: '*' })])
      const changes = [READ, Operation.DELETE, Operation.ALTER_CONFIGS]
      expect(changes.filter((operation) => all.may(operation, GROUP, group))).toEqual([])
      expect(all.may(Operation.DESCRIBE, GROUP, group)).toBe(true)
      const named = access([allow({ operation: READ, resourceType: GROUP, resourceName: group })])
      expect(named.may(READ, GROUP, group)).toBe(true)
    },
  )

  it('keeps confined users from the topics of MQTT, except for the MQTT port', () => {
    const acls = new Map([['1', allow({ operation: ALL, principal: 'User:*', resourceName: '*' })]])
    const config = BrokerConfig.of({
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'ottla.mqtt.device.topics': 'devices/%u/#',
      'ottla.mqtt.routes': 'sensors/#=readings',
      'ottla.mqtt.unconfined.users': 'User:backend',
    })
    const usable = (name: string, operation: Operation, isForMqtt = false) => {
      const requester = { principal: user(name), remoteAddress: '' }
      const rights = configuredAuthorizer(config, { isForMqtt })!.accessOf(requester, acls)
      return ['mqtt', 'readings', 'orders'].filter((topic) => rights.may(operation, TOPIC, topic))
    }
    for (const operation of [READ, WRITE, Operation.DELETE, Operation.ALTER_CONFIGS]) {
      expect(usable('pump', operation)).toEqual(['orders'])
      expect(usable('pump', operation, true)).toHaveLength(3)
      expect(usable('backend', operation)).toHaveLength(3)
    }
  })

  it('keeps a user confined in a cluster that allows what has no ACL', () => {
    const config = BrokerConfig.of({
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'allow.everyone.if.no.acl.found': 'true',
      'ottla.mqtt.device.topics': 'devices/%u/#',
      'ottla.mqtt.unconfined.users': 'User:backend',
    })
    const rightsOf = (name: string) => {
      const requester = { principal: user(name), remoteAddress: '' }
      const rights = configuredAuthorizer(config)!.accessOf(requester, new Map())
      return [
        rights.may(READ, TOPIC, 'orders'),
        rights.may(READ, TOPIC, 'mqtt'),
        rights.mayOnCluster(Operation.ALTER),
        rights.may(Operation.CREATE_TOKENS, ResourceType.USER, 'User:backend'),
      ]
    }
    expect(rightsOf('pump')).toEqual([true, false, false, false])
    for (const name of ['backend', 'ANONYMOUS']) expect(rightsOf(name)).not.toContain(false)
  })

  it('does not look at the ACLs of a thousand other users for the same topics', () => {
    let looks = 0
    const others = Array.from({ length: 1_000 }, (_, index) => ({
      ...allow(),
      get principal() {
        looks++
        return `User:${index}`
      },
    }))
    const ann = access([...others, allow()])
    looks = 0
    expect(ann.may(READ, TOPIC, 'orders')).toBe(true)
    expect(ann.may(WRITE, TOPIC, 'orders')).toBe(false)
    expect(looks).toBe(0)
  })

  it('supports prefixes and the wildcard *', () => {
    const prefixed = access([allow({ patternType: PatternType.PREFIXED, resourceName: 'or' })])
    expect(prefixed.may(READ, TOPIC, 'orders')).toBe(true)
    expect(prefixed.may(READ, TOPIC, 'o')).toBe(false)
    expect(access([allow({ resourceName: '*' })]).may(READ, TOPIC, 'x')).toBe(true)
    const star = access([allow({ patternType: PatternType.PREFIXED, resourceName: '*' })])
    expect(star.may(READ, TOPIC, 'x')).toBe(false)
  })

  it('gives DENY precedence over ALLOW, also for all users', () => {
    expect(access([allow(), deny({ principal: 'User:*' })]).may(READ, TOPIC, 'orders')).toBe(false)
    expect(access([allow(), deny({ operation: ALL })]).may(READ, TOPIC, 'orders')).toBe(false)
    expect(access([allow(), deny({ operation: WRITE })]).may(READ, TOPIC, 'orders')).toBe(true)
  })

  it('implies Describe and DescribeConfigs for ALLOW, but not for DENY', () => {
    const configs = access([allow({ operation: ALTER_CONFIGS })])
    expect(access([allow()]).may(DESCRIBE, TOPIC, 'orders')).toBe(true)
    expect(configs.may(DESCRIBE_CONFIGS, TOPIC, 'orders')).toBe(true)
    expect(configs.may(DESCRIBE, TOPIC, 'orders')).toBe(false)
    const mixed = access([allow({ operation: DESCRIBE }), deny()])
    expect(mixed.may(DESCRIBE, TOPIC, 'orders')).toBe(true)
  })

  it('matches the host', () => {
    const acls = [allow({ host: '10.0.0.1' })]
    expect(access(acls, { host: '10.0.0.1' }).may(READ, TOPIC, 'orders')).toBe(true)
    expect(access(acls, { host: '10.0.0.2' }).may(READ, TOPIC, 'orders')).toBe(false)
  })

  it('matches an IPv6 host in any notation', () => {
    for (const host of ['0:0:0:0:0:0:0:1', '::1', '2001:DB8:0:0:0:0:0:1']) {
      const acls = [allow(), deny({ host })]
      const remote = host.startsWith('2001') ? '2001:db8::1' : '::1'
      expect(access(acls, { host: remote }).may(READ, TOPIC, 'orders')).toBe(false)
      expect(access(acls, { host: '::2' }).may(READ, TOPIC, 'orders')).toBe(true)
    }
  })

  it('allows super users everything, despite DENY', () => {
    const superUsers = 'User:zoe; User:ann'
    expect(access([deny()], { superUsers }).may(READ, TOPIC, 'orders')).toBe(true)
    const subject = 'CN=ann,O=x'
    const named = access([], { name: subject, superUsers: `User:zoe;User:${subject}` })
    expect(named.mayOnCluster(CREATE)).toBe(true)
  })

  it('applies allow.everyone.if.no.acl.found only to resources without any ACL', () => {
    const acls = [allow({ principal: 'User:zoe', patternType: PatternType.PREFIXED })]
    const ann = access(acls, { allowWithoutAcls: true })
    expect(ann.may(READ, TOPIC, 'orders-1')).toBe(false)
    expect(ann.may(READ, TOPIC, 'other')).toBe(true)
    expect(ann.may(CREATE, CLUSTER, 'kafka-cluster')).toBe(true)
  })

  it('determines whether an operation is allowed on any resource', () => {
    const write = { operation: WRITE }
    expect(access([allow(write)]).mayOnAnyTopic(WRITE)).toBe(true)
    expect(access([allow(write), deny(write)]).mayOnAnyTopic(WRITE)).toBe(false)
    const prefixed = { ...write, patternType: PatternType.PREFIXED, resourceName: 'ord' }
    expect(access([allow(write), deny(prefixed)]).mayOnAnyTopic(WRITE)).toBe(false)
    expect(access([allow(prefixed), deny(write)]).mayOnAnyTopic(WRITE)).toBe(true)
    const all = { ...write, resourceName: '*' }
    expect(access([allow(write), deny(all)]).mayOnAnyTopic(WRITE)).toBe(false)
    expect(access([allow(all), deny(write)]).mayOnAnyTopic(WRITE)).toBe(true)
    expect(access([allow()]).mayOnAnyTopic(WRITE)).toBe(false)
  })

  it('decides again when ACLs or principal change, and only then', () => {
    const authorizer = new Authorizer({ superUsers: '', allowWithoutAcls: false })
    const requester = { principal: user('ann'), remoteAddress: '10.0.0.1' }
    const before = mapOf([allow()])
    const first = authorizer.accessOf(requester, before)
    expect(authorizer.accessOf(requester, before)).toBe(first)
    expect(first.may(READ, TOPIC, 'orders')).toBe(true)
    expect(authorizer.accessOf(requester, new Map()).may(READ, TOPIC, 'orders')).toBe(false)
    expect(authorizer.accessOf(requester, before).may(READ, TOPIC, 'orders')).toBe(true)
    requester.principal = user('zoe')
    expect(authorizer.accessOf(requester, before).may(READ, TOPIC, 'orders')).toBe(false)
  })

  it('stays correct when its cache is full', () => {
    const ann = access([allow({ patternType: PatternType.PREFIXED, resourceName: 'a' })])
    for (let round = 0; round < 2; round++) {
      for (let index = 0; index < 6_000; index++) {
        const isAllowed = index % 2 === 0
        expect(ann.may(READ, TOPIC, `${isAllowed ? 'a' : 'b'}${index}`)).toBe(isAllowed)
      }
    }
  })
})

const names = fc.constantFrom('a', 'ab', 'abc', 'b', 'ba', '*')
const operations = fc.constantFrom(...Object.values(Operation).filter((code) => code > 1))
const acl: fc.Arbitrary<Acl> = fc.record({
  resourceType: fc.constantFrom(TOPIC, GROUP),
  resourceName: names,
  patternType: fc.constantFrom(PatternType.LITERAL, PatternType.PREFIXED),
  principal: fc.constantFrom('User:ann', 'User:*', 'User:zoe'),
  host: fc.constantFrom('*', '10.0.0.1', '10.0.0.2'),
  operation: operations,
  permissionType: fc.constantFrom(Permission.ALLOW, Permission.DENY),
})

/** A straightforward implementation of the rules, which scans all ACLs. */
function naive(acls: readonly Acl[], operation: number, name: string, open: boolean): boolean {
  const implied: Readonly<Record<number, readonly number[]>> = {
    [DESCRIBE]: [READ, WRITE, Operation.DELETE, Operation.ALTER],
    [DESCRIBE_CONFIGS]: [ALTER_CONFIGS],
  }
  const covering = acls.filter(
    ({ resourceType, resourceName, patternType }) =>
      resourceType === TOPIC &&
      (patternType === PatternType.PREFIXED
        ? name.startsWith(resourceName)
        : ['*', name].includes(resourceName)),
  )
  const meant = covering.filter(
    ({ principal, host }) =>
      ['User:ann', 'User:*'].includes(principal) && ['*', '10.0.0.1'].includes(host),
  )
  const isNamed = (one: Acl) => [operation, ALL].includes(one.operation as never)
  const isDenied = meant.some((one) => one.permissionType === Permission.DENY && isNamed(one))
  const isAllowed = meant.some(
    (one) =>
      one.permissionType === Permission.ALLOW &&
      (isNamed(one) || (implied[operation] ?? []).includes(one.operation)),
  )
  return !isDenied && (isAllowed || (covering.length === 0 && open))
}

describe('the index', () => {
  it('finds the same ACLs as a scan of all', async () => {
    const requestedNames = fc.constantFrom('a', 'ab', 'abcd', 'b', 'bb', 'c')
    const property = fc.property(
      fc.array(acl, { maxLength: 12 }),
      fc.array(fc.tuple(operations, requestedNames), { minLength: 1, maxLength: 8 }),
      fc.boolean(),
      (acls, questions, open) => {
        const ann = access(acls, { allowWithoutAcls: open })
        for (const [operation, name] of questions) {
          expect(ann.may(operation, TOPIC, name)).toBe(naive(acls, operation, name, open))
        }
      },
    )
    await fc.assert(property, { seed: 20_261_121, numRuns: 2_000 })
  })
})

describe('filters', () => {
  const any = {
    resourceType: ResourceType.ANY,
    resourceName: null,
    patternType: PatternType.ANY,
    principal: null,
    host: null,
    operation: Operation.ANY,
    permissionType: Permission.ANY,
  }

  it.each([
    ['everything', any, true],
    ['its type', { ...any, resourceType: TOPIC }, true],
    ['another type', { ...any, resourceType: GROUP }, false],
    ['its pattern', { ...any, resourceName: 'ord', patternType: PatternType.PREFIXED }, true],
    ['the literal', { ...any, resourceName: 'ord', patternType: PatternType.LITERAL }, false],
    [
      'a name that the pattern matches',
      { ...any, resourceName: 'orders', patternType: PatternType.MATCH },
      true,
    ],
    [
      'a name that it does not match',
      { ...any, resourceName: 'or', patternType: PatternType.MATCH },
      false,
    ],
    ['a matching name with pattern type ANY', { ...any, resourceName: 'orders' }, false],
    ['another principal', { ...any, principal: 'User:zoe' }, false],
    ['another operation', { ...any, operation: WRITE }, false],
    ['denials', { ...any, permissionType: Permission.DENY }, false],
  ])('%s', (_what, filter, expected) => {
    const prefixed = allow({ patternType: PatternType.PREFIXED, resourceName: 'ord' })
    expect(passes(prefixed, filter)).toBe(expected)
  })
})
