import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Kafka, logLevel } from 'kafkajs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { alterQuota } from '../../../src/client/quotas.ts'
import { createTopic } from '../../../src/client/topics.ts'
import { startCluster } from '../../../src/embed/index.ts'
import { clusterClient } from '../../cluster-client.ts'
import { connected } from '../../connected.ts'
import { HOST } from '../../host.ts'
import { OttlaProcess } from '../../unit/cli/process.ts'
import { callAt } from '../../unit/gateways/gateway.ts'

interface Outcome {
  readonly partition?: number
  readonly offset?: number
  readonly error_code?: number
}

async function post(url: string | undefined, topic: string, body: unknown, query = '') {
  const { status, json } = await callAt(url!, 'POST', `/v1/topics/${topic}/records${query}`, {
    body,
  })
  return { status, outcomes: (json as { records?: Outcome[] }).records }
}

async function adminOf(servers: string) {
  const client = await clusterClient(servers, { timeoutMs: 30_000 })
  onTestFinished(() => client.close())
  return client
}

describe('publishing in a cluster', () => {
  async function threeNodes() {
    const properties = { 'broker.session.timeout.ms': 60_000 }
    const cluster = await startCluster({ host: HOST, http: true, properties })
    onTestFinished(() => cluster.close())
    return { cluster, admin: await adminOf(cluster.nodes[0]!.bootstrapServers) }
  }

  it('works through any node, without a quota for what that node passes on', async () => {
    const { cluster, admin } = await threeNodes()
    await cluster.createTopics([{ name: 'orders', partitions: 3 }])
    // Between nodes, the gateway is ANONYMOUS too. The caller's own quota is that of each node.
    await alterQuota(admin, new Map([['user', null]]), new Map([['producer_byte_rate', 100]]))
    const value = 'x'.repeat(10_000)
    const records = [0, 1, 2].map((partition) => ({ partition, value }))
    for (const [offset, { httpUrl }] of cluster.nodes.entries()) {
      expect((await post(httpUrl, 'orders', records, '?format=records')).outcomes).toEqual(
        records.map(({ partition }) => ({ partition, offset })),
      )
    }
    await expect.poll(async () => (await post(cluster.httpUrl, 'orders', value)).status).toBe(429)
  })

  it('does not let a partition that waits for a follower hold up others of its leader', async () => {
    const { cluster, admin } = await threeNodes()
    await createTopic(admin, { name: 'stuck', assignment: [[0, 1, 2]] })
    await createTopic(admin, { name: 'free', assignment: [[0, 1]] })
    const status = async (topic: string) => (await post(cluster.httpUrl, topic, {})).status
    expect([await status('stuck'), await status('free')]).toEqual([200, 200])
    cluster.nodes[2]!.isolate()
    let isAnswered = false
    const stuck = post(cluster.httpUrl, 'stuck', {}).finally(() => {
      isAnswered = true
    })
    // If each had to wait for an attempt of the other, they would outlast it.
    for (let count = 0; count < 30; count++) expect(await status('free')).toBe(200)
    expect(isAnswered).toBe(false)
    cluster.nodes[2]!.heal()
    await stuck
    await expect.poll(() => post(cluster.httpUrl, 'stuck', {})).toMatchObject({ status: 200 })
  })

  it('stores each acknowledged record once and in order, although nodes are killed', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'ottla-http-'))
    const options = ['--host', HOST, '--base-port', '0', '--with', 'http']
    const cluster = new OttlaProcess(['cluster', ...options], directory)
    onTestFinished(async () => {
      cluster.process.kill('SIGTERM')
      await cluster.end()
      rmSync(directory, { recursive: true })
    })
    const control = async (...words: string[]) => {
      const { code, stderr } = await new OttlaProcess(['cluster', ...words], directory).end()
      expect([code, stderr]).toEqual([0, ''])
    }
    const [, list = '', servers = ''] = await cluster.prints(/^http: (\S+)\nready .* ms: (\S+)\n/m)
    expect(servers.split(',').map((each) => each.split(':')[0])).toEqual([HOST, HOST, HOST])
    await createTopic(await adminOf(servers), { name: 'orders', partitionCount: 6 })

    /** By value. Without an outcome, the gateway itself was killed. */
    const outcomes = new Map<string, Outcome | undefined>()
    const urls = list.split(',')
    expect(urls.map((url) => new URL(url).hostname)).toEqual([HOST, HOST, HOST])
    const rounds = urls.map(() => 0)
    let isOver = false
    const writers = urls.map(async (url, node) => {
      for (let count = 0; !isOver; count++) {
        const keys = Array.from({ length: 20 }, (_, index) => `${node}/${index}`)
        const records = keys.map((key) => ({ key, value: `${key} ${count}` }))
        const answer = await post(url, 'orders', records, '?format=records').catch(async () => {
          await expect.poll(async () => isOver || (await fetch(url)).ok).toBe(true)
          return undefined
        })
        for (const [index, { value }] of records.entries()) {
          outcomes.set(value, answer && (answer.outcomes?.[index] ?? { error_code: answer.status }))
        }
        if (answer?.status === 200) rounds[node]!++
      }
    })
    const goOn = async (nodes: readonly number[]) => {
      const before = [...rounds]
      await expect
        .poll(() => nodes.filter((node) => rounds[node]! < before[node]! + 10))
        .toEqual([])
    }
    try {
      await goOn([0, 1, 2])
      await control('kill', '0')
      await goOn([1, 2])
      await control('restart', '0')
      await goOn([1, 2])
    } finally {
      isOver = true
      await Promise.all(writers)
    }

    const kafka = new Kafka({ brokers: servers.split(','), logLevel: logLevel.NOTHING })
    const consumer = await connected(kafka.consumer({ groupId: 'check', maxWaitTimeInMs: 50 }))
    const stored: { value: string; partition: number; offset: number }[] = []
    await consumer.subscribe({ topic: 'orders', fromBeginning: true })
    await consumer.run({
      eachMessage: async ({ partition, message: { value, offset } }) => {
        stored.push({ value: String(value), partition, offset: Number(offset) })
      },
    })
    const ends = await (await connected(kafka.admin())).fetchTopicOffsets('orders')
    const total = ends.reduce((sum, { high }) => sum + Number(high), 0)
    await expect.poll(() => stored.length).toBeGreaterThanOrEqual(total)

    const places = new Map(stored.map(({ value, ...place }) => [value, place]))
    expect(places.size).toBe(stored.length)
    const isCertain = (outcome?: Outcome) => outcome !== undefined && outcome.error_code !== 504
    const certain = [...outcomes].filter(([, outcome]) => isCertain(outcome))
    expect(certain.map(([value]) => [value, places.get(value)])).toEqual(
      certain.map(([value, outcome]) => [value, outcome!.error_code ? undefined : outcome]),
    )
    const latest = new Map<string, number>()
    const overtaken = stored.filter(({ value }) => {
      const [key = '', count] = value.split(' ')
      if (outcomes.get(value)?.offset === undefined) return false
      const isLate = Number(count) < (latest.get(key) ?? 0)
      latest.set(key, Number(count))
      return isLate
    })
    expect(overtaken).toEqual([])
  }, 180_000)
})
