import { describe, expect, it } from 'vitest'
import { ErrorCode, type MetadataRecord } from '#protocol'
import { decideCreateAcls, decideDeleteAcls } from '../../../../src/broker/controller/acls.ts'
import { imageRecords } from '../../../../src/broker/metadata/image-records.ts'
import { MetadataDelta } from '../../../../src/broker/metadata/metadata-delta.ts'
import { emptyImage, type MetadataImage } from '../../../../src/broker/metadata/metadata-image.ts'
import {
  Operation,
  PatternType,
  Permission,
  ResourceType,
} from '../../../../src/security/acls/acl.ts'

const acl = {
  resourceType: ResourceType.TOPIC,
  resourceName: 'orders',
  patternType: PatternType.LITERAL,
  principal: 'User:ann',
  host: '*',
  operation: Operation.READ,
  permissionType: Permission.ALLOW,
}
const another = { ...acl, operation: Operation.WRITE }
const everything = {
  resourceType: ResourceType.ANY,
  resourceName: null,
  patternType: PatternType.ANY,
  principal: null,
  host: null,
  operation: Operation.ANY,
  permissionType: Permission.ANY,
}
const ids = ['a', 'b', 'c'].map((letter) => letter.repeat(22))

function rules(maxAcls = 10) {
  let next = 0
  return { maxAcls, newId: () => ids[next++]! }
}

function applied(records: Iterable<MetadataRecord>, base = emptyImage('c')): MetadataImage {
  const delta = new MetadataDelta(base)
  let offset = base.offset
  for (const record of records) delta.replay(record, offset++)
  return delta.finish(offset).image
}

describe('ACLs of the cluster', () => {
  it('are stored once, however often they are created', () => {
    const first = decideCreateAcls(emptyImage('c'), [acl, acl, another], rules())
    expect(first.records).toHaveLength(2)
    expect(first.response.map(({ error }) => error)).toEqual([undefined, undefined, undefined])
    const again = decideCreateAcls(applied(first.records), [acl], rules())
    expect(again).toEqual({ records: [], response: [{ value: undefined }] })
  })

  it('are limited to ottla.acls.max', () => {
    const { records, response } = decideCreateAcls(emptyImage('c'), [acl, another], rules(1))
    expect(records).toHaveLength(1)
    expect(response[1]?.error?.code).toBe(ErrorCode.POLICY_VIOLATION)
  })

  it('are compared only with those of the same resource name, since there may be thousands', () => {
    let compared = 0
    const counted = (resourceName: string) => ({
      ...{ id: resourceName, ...acl, resourceName },
      get principal() {
        compared++
        return acl.principal
      },
    })
    const names = Array.from({ length: 1_000 }, (_, index) => `topic-${index}`)
    const acls = new Map(names.map((name) => [name, counted(name)]))
    const image = { ...emptyImage('c'), acls }
    const wanted = ['topic-7', 'new'].map((resourceName) => ({ ...acl, resourceName }))
    expect(decideCreateAcls(image, wanted, rules(1_001)).records).toHaveLength(1)
    expect(compared).toBe(1)
    const [refused] = decideCreateAcls(image, [acl], rules(1_000)).response
    expect(refused?.error?.code).toBe(ErrorCode.POLICY_VIOLATION)
  })

  it('survive a snapshot', () => {
    const image = applied(decideCreateAcls(emptyImage('c'), [acl, another], rules()).records)
    expect(applied(imageRecords(image)).acls).toEqual(image.acls)
    expect([...image.acls.values()]).toEqual([
      { id: ids[0], ...acl },
      { id: ids[1], ...another },
    ])
  })

  it('are deleted once, and returned for each filter that they match', () => {
    const image = applied(decideCreateAcls(emptyImage('c'), [acl, another], rules()).records)
    const reading = { ...everything, operation: Operation.READ }
    const { records, response } = decideDeleteAcls(image, [everything, reading])
    expect(records).toHaveLength(2)
    expect(response.map(({ value }) => value?.length)).toEqual([2, 1])
    expect(applied(records, image).acls.size).toBe(0)
  })

  it('are returned ten thousand times at most, over all filters', () => {
    const image = applied(decideCreateAcls(emptyImage('c'), [acl, another], rules()).records)
    const filters = Array.from({ length: 6_000 }, () => everything)
    const { records, response } = decideDeleteAcls(image, filters)
    expect(records).toHaveLength(2)
    expect(response[4_999]?.value).toHaveLength(2)
    expect(response[5_000]?.error?.code).toBe(ErrorCode.POLICY_VIOLATION)
  })

  it('are neither created nor deleted if a request names too many', () => {
    const acls = Array.from({ length: 10_001 }, () => acl)
    expect(() => decideCreateAcls(emptyImage('c'), acls, rules())).toThrow(/at most 10000 ACLs/)
    const filters = Array.from({ length: 10_001 }, () => everything)
    expect(() => decideDeleteAcls(emptyImage('c'), filters)).toThrow(/at most 10000 filters/)
  })

  it('are not deleted by a filter with an unknown code', () => {
    const image = applied(decideCreateAcls(emptyImage('c'), [acl], rules()).records)
    const { records, response } = decideDeleteAcls(image, [{ ...everything, operation: 99 }])
    expect(records).toEqual([])
    expect(response[0]?.error?.code).toBe(ErrorCode.INVALID_REQUEST)
  })
})
