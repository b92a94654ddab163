// The services of a node. All its processes count, and the client does not.
import { deepEqual, equal, ok } from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { searchConsole } from '../console-client.ts'
import { startBaseline } from '../processes.ts'
import { loopMs, serverMs } from './cpu.ts'
import { call, duckDbModule, duckDbMs, eachOf, JSON_FLOOR, jsonFloor, postMs } from './floors.ts'
import { avroSchema } from './inputs.ts'
import { inputOf, type Row, type Turn } from './row.ts'
import { onceEach, polled, type Stage } from './stage.ts'

async function openRegistry(stage: Stage) {
  const node = await stage.node(['schema.registry', 'http'])
  const bodiesOf = (count: number) =>
    Array.from({ length: count }, () =>
      JSON.stringify({ schema: JSON.stringify(avroSchema(stage.newName())) }),
    )
  const own: Turn = async ({ count }) => {
    const [bodies, ids] = [bodiesOf(count), new Set<number>()]
    const ms = await serverMs([node], () =>
      eachOf(bodies, 1, async (body) => {
        const url = `http://${node.hostOf('schema.registry')}/subjects/${stage.newName()}/versions`
        ids.add(JSON.parse(await call('POST', url, body)).id)
      }),
    )
    equal(ids.size, count)
    return ms
  }
  const url = `http://${node.hostOf('http')}/v1/topics/${await node.newTopic()}/records`
  const peer: Turn = ({ count }) =>
    postMs(node, url, { bodies: bodiesOf(count), inFlight: 1, records: count })
  return { own, peer }
}

async function openAdHoc(stage: Stage) {
  duckDbModule()
  const node = await stage.node(['sql'])
  const topicOf = onceEach((count) => node.topicWith(stage.file(count, 'flat.jsonl')))
  const queryOn = (table: string) =>
    `select status, count(*), sum(price) from ${table} group by status`
  const own: Turn = async ({ count }) => {
    const body = JSON.stringify({ sql: queryOn(await topicOf(count)) })
    return serverMs([node], async () => {
      const { rows } = JSON.parse(await call('POST', `http://${node.hostOf('sql')}/sql`, body))
      equal(
        (rows as number[][]).reduce((sum, row) => sum + row[1]!, 0),
        count,
      )
    })
  }
  const statuses = 6
  const peer: Turn = ({ count }) => {
    const query = queryOn(`'${stage.file(count, 'flat.jsonl')}'`)
    return duckDbMs(stage, `copy (${query}) to '${join(stage.folder, 'copy.json')}'`, statuses)
  }
  return { own, peer }
}

async function openContinuous(stage: Stage) {
  duckDbModule()
  const node = await stage.node(['sql'])
  const topicOf = onceEach((count) => node.topicWith(stage.file(count, 'flat.jsonl')))
  const select = 'SELECT id, UPPER(customer) AS buyer, price * quantity AS total FROM'
  const own: Turn = async ({ count }) => {
    const [input, output] = [await topicOf(count), await node.newTopic()]
    const sql = `CREATE TABLE ${input} (id BIGINT, customer STRING, quantity INT, price DOUBLE);
      INSERT INTO ${output} ${select} ${input};`
    const url = `http://${node.hostOf('sql')}/queries/${output}`
    const ms = await serverMs([node], async () => {
      await call('PUT', url, JSON.stringify({ sql }))
      await node.committed(output, count)
    })
    await call('DELETE', url)
    await node.expectCommitted(output, count)
    return ms
  }
  const peer: Turn = ({ count }) => {
    const query = `${select} '${stage.file(count, 'flat.jsonl')}'`
    return duckDbMs(stage, `copy (${query}) to '${join(stage.folder, 'copy.json')}'`, count)
  }
  return { own, peer }
}

async function openSearch(stage: Stage) {
  const node = await stage.node(['console'])
  const topicOf = onceEach((count) => node.topicWith(stage.file(count)))
  const own: Turn = async ({ count }) => {
    const url = `http://${node.hostOf('console')}/api/topics/${await topicOf(count)}/records`
    const query = { field: 'id', is: 'eq', value: 'order-1000007' }
    return serverMs([node], async () =>
      deepEqual(await searchConsole(url, query), { found: 1, scanned: count }),
    )
  }
  return { own, peer: jsonFloor(stage) }
}

/** The default of a subscription. */
const WEBHOOKS_AT_ONCE = 10

async function openWebhooks(stage: Stage) {
  const node = await stage.node(['http'])
  const bodies = new Set<string>()
  const receiver = createServer(async (request, response) => {
    bodies.add(await text(request))
    response.end()
  })
  await once(stage.use(receiver).listen(0, '127.0.0.1'), 'listening')
  stage.defer(() => receiver.closeAllConnections())
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`
  const own: Turn = async ({ count }) => {
    const topic = await node.newTopic()
    const gateway = ['--gateway', `http://${node.hostOf('http')}`]
    await node.ottlaMs('subscription', 'create', topic, '-t', topic, '--url', url, ...gateway)
    bodies.clear()
    return serverMs([node], async () => {
      await node.kcatMs('-P', '-t', topic, '-l', stage.file(count))
      await polled('all records arrive', () => bodies.size === count)
    })
  }
  const sender = stage.running(await startBaseline('http-sender'))
  const peer: Turn = async ({ count }) => {
    const order = JSON.stringify({ url, file: stage.file(count), atOnce: WEBHOOKS_AT_ONCE })
    bodies.clear()
    const ms = await serverMs([sender], () =>
      call('POST', `http://${sender.host}:${sender.port}`, order),
    )
    equal(bodies.size, count)
    return ms
  }
  return { own, peer }
}

const SCRAPES = 3

async function openMetrics(stage: Stage) {
  const nodeWith = onceEach(async (count) => {
    const node = await stage.node(['metrics'], {}, true)
    const topics = Array.from({ length: count }, (_, at) => ({ topic: `orders-${at}` }))
    await node.admin.createTopics({ topics })
    const scrape = () => call('GET', `http://${node.hostOf('metrics')}/metrics`)
    return { node, scrape }
  })
  const own: Turn = async ({ count }) => {
    const { node, scrape } = await nodeWith(count)
    const ms = await serverMs([node], async () => {
      for (let done = 0; done < SCRAPES; done++)
        ok((await scrape()).includes(`"orders-${count - 1}"`))
    })
    return ms / SCRAPES
  }
  const peer: Turn = async ({ count }) => {
    const page = await (await nodeWith(count)).scrape()
    const samples = Array.from(
      page.matchAll(/^(\w+)\{(.*)\} (.*)$/gm),
      ([, name, labels, value]) => ({
        name,
        labels: labels!.split(',').map((label) => label.split('=')),
        value: Number(value),
      }),
    )
    ok(samples.length > count)
    const lineOf = ({ name, labels, value }: (typeof samples)[number]) =>
      `${name}{${labels.map(([key, text]) => `${key}=${text}`)}} ${value}\n`
    const ms = loopMs(() => {
      for (let done = 0; done < SCRAPES; done++) Buffer.from(samples.map(lineOf).join(''))
    })
    return ms / SCRAPES
  }
  return { own, peer }
}

export const SERVICE_ROWS: readonly Row[] = [
  {
    name: 'registry',
    what: 'Schema Registry: registering a subject',
    peer: 'the same body as a record over HTTP',
    aim: 3,
    small: inputOf(10),
    large: inputOf(150),
    open: openRegistry,
  },
  {
    name: 'sql-service',
    what: 'SQL service: an aggregate, a record',
    peer: 'DuckDB on a file',
    small: inputOf(1_000),
    large: inputOf(60_000),
    startsCold: true,
    open: openAdHoc,
  },
  {
    name: 'sql-continuous',
    what: 'a continuous query, a record',
    peer: 'DuckDB copies a file',
    small: inputOf(1_000),
    large: inputOf(60_000),
    startsCold: true,
    open: openContinuous,
  },
  {
    name: 'console-search',
    what: "the console's search in a field, a record",
    peer: JSON_FLOOR,
    small: inputOf(1_000),
    large: inputOf(60_000),
    open: openSearch,
  },
  {
    name: 'webhooks',
    what: 'webhooks, a record',
    peer: 'bare Node posts each line',
    small: inputOf(200),
    large: inputOf(2_500),
    open: openWebhooks,
  },
  {
    name: 'metrics',
    what: '`/metrics`, a topic',
    peer: 'joining the same names, labels and numbers',
    small: inputOf(20),
    large: inputOf(1_000),
    open: openMetrics,
  },
]
