import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { describeConsumerGroups } from '../../../src/client/group-descriptions.ts'
import { Publisher } from '../../../src/client/publisher.ts'
import { startWorker } from '../../../src/env/node/process/worker-process.ts'
import { DESCRIPTIONS } from '../../../src/gateways/http/document.ts'
import { PARTS } from '../../../src/gateways/http/service.ts'
import { standaloneContext } from '../../../src/launch/standalone.ts'
import { SERVICES } from '../../../src/launch/table.ts'
import { SharedSchemas } from '../../../src/services/schemas/shared-schemas.ts'
import { startGateway, type TestGateway } from './gateway.ts'
import { document, expectDescribed, operations, validatorAt } from './openapi.ts'

let gateway: TestGateway
beforeAll(async () => {
  gateway = await startGateway({ topics: ['orders'] })
})
afterAll(() => gateway.close())

/** Makes the parts of a second gateway, without a port. */
function routes(): string[] {
  const client = gateway.client.fork()
  const options = { host: '127.0.0.1', port: 0, client: client.settings, settings: [] }
  const standalone = standaloneContext(SERVICES[2], { ...options, failed: expect.unreachable })
  const schemas = new SharedSchemas(client, startWorker)
  const context = { ...standalone, startWorker, schemas, client: () => client.fork() }
  const shared = {
    context,
    client,
    security: context.security,
    publisher: new Publisher(client),
  }
  const parts = PARTS.map((of) => of(shared))
  onTestFinished(async () => {
    await Promise.all(parts.map((part) => part.close?.()))
    client.close()
  })
  return parts.flatMap((part) => part.routes.map(([method, path]) => `${method} ${path}`))
}

function isUnsupported(route: string): boolean {
  return operations.some(
    ({ method, path, responses }) => `${method} ${path}` === route && responses[501],
  )
}

const repeatedIn = (names: readonly unknown[]) =>
  names.filter((name, index) => name === undefined || names.indexOf(name) !== index)

describe('the OpenAPI file', () => {
  it('is served, and the front page leads to routes in it', async () => {
    // Only the build has the number of the version.
    const info = { ...document.info, version: expect.any(String) }
    expect((await gateway.call('GET', '/openapi.json')).json).toEqual({ ...document, info })
    const named = (await gateway.call('GET', '/')).text.match(/(GET|POST) \/[^"?]*/g) ?? []
    const described = operations.map(
      ({ method, path }) => `${method} ${path.replace('{topic}', 'TOPIC')}`,
    )
    expect(named.length).toBeGreaterThan(3)
    expect(described).toEqual(expect.arrayContaining(named))
  })

  it('has all routes, and no others', () => {
    const described = operations.map(
      ({ method, path }) => `${method} ${path.replace(/\{\w+\}/g, '*')}`,
    )
    expect(described.sort()).toEqual(
      routes()
        .map((route) => route.replace(/\/[:*]\w+/g, '/*'))
        .sort(),
    )
  })

  it('has names that are unique, references that lead somewhere, and all parameters', () => {
    expect(repeatedIn(operations.map(({ operationId }) => operationId))).toEqual([])
    expect(repeatedIn(DESCRIPTIONS.flatMap(({ schemas }) => Object.keys(schemas)))).toEqual([])
    const references = JSON.stringify(document).match(/(?<="\$ref":")[^"]+/g) ?? []
    const known = Object.keys(document.components.schemas)
    expect(
      references.filter((each) => !known.includes(each.replace('#/components/schemas/', ''))),
    ).toEqual([])
    for (const { path, parameters } of operations) {
      const declared = parameters.filter((each) => each.in === 'path').map(({ name }) => name)
      expect([path, declared]).toEqual([path, path.match(/(?<=\{)\w+/g) ?? []])
    }
  })

  it('describes what is sent to each route, and what it answers', async () => {
    const receiver = createServer((request, response) =>
      request.resume().on('end', () => response.end()),
    )
    await once(receiver.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void receiver.close().closeAllConnections())
    const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`
    const values: Record<string, string> = {
      topic: 'orders',
      partition: '0',
      group: 'shop',
      instance: 'one',
      name: 'hook',
      cluster: gateway.broker.clusterId,
    }
    const left = new Set(operations.map(({ method, path }) => `${method} ${path}`))
    async function visit(route: string, body?: object, own: Record<string, string> = {}) {
      const [method = '', pattern = '', query = ''] = route.split(/ |(?=\?)/)
      const path = pattern.replace(/\{(\w+)\}/g, (_, name) => own[name] ?? values[name] ?? name)
      const content = document.paths[pattern]?.[method.toLowerCase()]?.requestBody?.content
      const type = Object.keys(content ?? {}).find((each) =>
        /^application\/(json|.*kafka\.(json\.)?v2)/.test(each),
      )
      const headers = type === undefined ? {} : { 'content-type': type }
      if (body !== undefined) {
        const place = ['paths', pattern, method.toLowerCase(), 'requestBody', 'content', type ?? '']
        expect([route, validatorAt(...place, 'schema')?.(body)]).toEqual([route, true])
      }
      const answer = await gateway.call(method, path + query, { body, headers })
      const isExpected = isUnsupported(route) ? answer.status === 501 : answer.status < 300
      expect.soft([route, isExpected ? '' : answer.text]).toEqual([route, ''])
      expectDescribed(method, path, answer)
      left.delete(`${method} ${pattern}`)
      return answer.json
    }
    const instance = '/consumers/{group}/instances/{instance}'
    const cluster = '/v3/clusters/{cluster}'
    const place = { topic: 'orders', partition: 0 }
    values['broker'] = String((await gateway.client.nodes())[0]!.id)

    await visit('POST /topics/{topic}', { records: [{ value: 1 }] })
    await visit('POST /topics/{topic}/partitions/{partition}', { records: [{ value: 2 }] })
    await visit('POST /v1/topics/{topic}/records', { id: 3 })
    await visit(`POST ${cluster}/topics/{topic}/records`, { value: { type: 'JSON', data: 4 } })
    await visit(`POST ${cluster}/topics/{topic}/records:batch`, { entries: [{ id: 'a' }] })
    await visit('GET /topics/{topic}/partitions/{partition}/records?offset=0')
    for (const action of ['ack', 'release', 'reject', 'extend']) {
      await visit(`POST /v1/topics/{topic}/groups/{group}/${action}`, { leases: [] })
    }

    await gateway.broker.createTopics([{ name: 'keyed', configs: { 'ottla.key.index': true } }])
    await gateway.broker.produce('keyed', [{ key: 'a', value: 1 }])
    await visit('GET /v1/topics/{topic}/keys/{key}', undefined, { topic: 'keyed', key: 'a' })
    await visit('GET /v1/topics/{topic}/keys?key=a&history', undefined, { topic: 'keyed' })

    await visit('POST /v1/subscriptions', { name: 'hook', topic: 'orders', url })
    await visit('PATCH /v1/subscriptions/{name}', { concurrency: 2 })
    await visit('POST /v1/subscriptions/{name}/rotate', {})
    for (const action of ['pause', 'resume', 'adopt', 'retry', 'redrive']) {
      await visit(`POST /v1/subscriptions/{name}/${action}`)
    }

    await visit('POST /consumers/{group}', { name: 'one', 'auto.offset.reset': 'earliest' })
    await visit(`POST ${instance}/assignments`, { partitions: [place] })
    await visit(`POST ${instance}/positions`, { offsets: [{ ...place, offset: 1 }] })
    await visit(`POST ${instance}/positions/end`, { partitions: [place] })
    await visit(`POST ${instance}/positions/beginning`, { partitions: [place] })
    await visit(`POST ${instance}/offsets`, { offsets: [{ ...place, offset: 0 }] })
    await visit(`DELETE ${instance}/subscription`)
    await visit(`POST ${instance}/subscription`, { topics: ['orders'] })
    values['consumer'] = await vi.waitUntil(
      async () => {
        const [group] = await describeConsumerGroups(gateway.client, ['shop'])
        return group?.state === 'Stable' && group.members[0]?.memberId
      },
      { timeout: 30_000 },
    )

    await visit(`POST ${cluster}/topics`, { topic_name: 'other' })
    await visit(`PATCH ${cluster}/topics/{topic}`, { partitions_count: 2 }, { topic: 'other' })
    await visit(`DELETE ${cluster}/topics/{topic}`, undefined, { topic: 'other' })
    for (const [configs, name] of [
      ['topics/{topic}/configs', 'retention.ms'],
      ['brokers/{broker}/configs', 'log.retention.ms'],
      ['broker-configs', 'log.retention.ms'],
    ] as const) {
      const value = '86400000'
      await visit(`POST ${cluster}/${configs}:alter`, { data: [{ name, value }] })
      await visit(`PUT ${cluster}/${configs}/{name}`, { value }, { name })
      await visit(`GET ${cluster}/${configs}/{name}`, undefined, { name })
      await visit(`DELETE ${cluster}/${configs}/{name}`, undefined, { name })
    }

    // The tests of events check these with their clients.
    for (const path of ['/v1/topics/{topic}/events', '/v1/websocket']) left.delete(`GET ${path}`)
    const needsNothing = (route: string) => route.startsWith('GET ') || isUnsupported(route)
    for (const route of [...left].filter(needsNothing)) await visit(route)
    await visit(`DELETE ${instance}`)
    await visit('DELETE /v1/subscriptions/{name}')
    expect([...left]).toEqual([])
  })
})
