import { deepEqual, equal } from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { createRequire } from 'node:module'
import { type AddressInfo, connect, createServer as createProxy } from 'node:net'
import { chromium as playwright } from 'playwright-core'
import { check, print } from '../runner/check.ts'
import { Command, run } from '../runner/command.ts'
import { chromium, cloudEventsSdk } from '../runner/toolchains.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { until } from '../servers/until.ts'
import { checkDriverMap } from './driver-map.ts'

/** The HTTP gateway, with a login, as curl and a browser use it. */
const site = createServer((_request, response) => response.end('<title>A site</title>'))
await once(site.listen(0, '127.0.0.1'), 'listening')
const { port } = site.address() as AddressInfo
const [allowed, foreign] = [`http://localhost:${port}`, `http://127.0.0.1:${port}`]

const broker = new Command(process.execPath, [
  ...[ottlaMain, 'serve', '--memory', '--host=127.0.0.1', '--port=0', '--user=ann:secret'],
  ...['--with=http', `--set=ottla.http.allowed.origins=${allowed}`],
  ...['lines', 'jobs', 'news', 'chat', 'events'].map((name) => `--topic=${name}`),
])
const ready = await until('the broker is ready', () => /^.*"ready"\}$/m.exec(broker.printed)?.[0])
const gateway: string = JSON.parse(ready).http
const browser = await playwright.launch({ executablePath: chromium(), args: ['--no-sandbox'] })
print({ client: 'HTTP gateway with curl and Chromium', version: browser.version() })

const CURL = ['--silent', '--show-error', '--noproxy', '*', '--user', 'ann:secret']
const login = `authorization=${encodeURIComponent(`Basic ${btoa('ann:secret')}`)}`

async function post(path: string, body: unknown, ...options: string[]) {
  const json = ['-H', 'content-type: application/json', '-d', JSON.stringify(body)]
  const { stdout } = await run('curl', [
    ...CURL,
    ...options,
    ...json,
    `${gateway}/v1/topics/${path}`,
  ])
  return JSON.parse(stdout.toString())
}

/** Resolves to the first records of a stream, as `curl -N` prints them. */
async function curlStream(path: string, count: number, ...options: string[]) {
  const curl = new Command('curl', [...CURL, '-N', ...options, `${gateway}/v1/topics/${path}`])
  const records = () =>
    [...curl.printed.matchAll(/(?<=\n\n)(?:id: (.*)\n)?data: (.*)\n(?=\n)/g)].map(
      ([, id, data = '']) => ({ id, ...JSON.parse(data) }),
    )
  await until(`curl has ${count} records`, () => records().length >= count).finally(() =>
    curl.end(),
  )
  return records()
}

await check('produce', 'curl posts records, also when it offers HTTP/2', async () => {
  equal((await post('lines/records', [1, 2])).stored, 2)
  equal((await post('lines/records', [3], '--http2')).stored, 1)
})

await check('produce', 'the SDK of CloudEvents posts events, and reads their records', async () => {
  const { CloudEvent, HTTP, Kafka } = createRequire(`${cloudEventsSdk()}/`)('cloudevents')
  const attributes = { id: 'e-1', type: 'paid', source: '/shop', city: 'Köln', data: { id: 42 } }
  for (const mode of ['binary', 'structured']) {
    const { headers, body } = HTTP[mode](new CloudEvent(attributes))
    headers.authorization = `Basic ${btoa('ann:secret')}`
    const response = await fetch(`${gateway}/v1/topics/events/records`, {
      method: 'POST',
      headers,
      body,
    })
    equal((await response.json()).stored, 1)
  }
  for (const { headers, value } of await curlStream('events/events?from=start', 2)) {
    const body = JSON.stringify(value)
    const { id, type, source, city, data } = Kafka.toEvent({ headers, value: body, body })
    deepEqual({ id, type, source, city, data }, attributes)
  }
})

await check('consume', 'curl follows a stream, and resumes it', async () => {
  const [first] = await curlStream('lines/events?from=start', 3)
  const rest = await curlStream('lines/events', 2, '--http2', '-H', `Last-Event-ID: ${first.id}`)
  deepEqual(
    rest.map(({ value }) => value),
    [2, 3],
  )
})

await check(
  'groups',
  'curl takes a record in a group, and acknowledges it afterwards',
  async () => {
    await post('jobs/records', [1, 2])
    const [{ lease }] = await curlStream('jobs/events?group=g&from=start&prefetch=1', 1)
    const { results } = await post('jobs/groups/g/ack', { leases: [lease] })
    deepEqual(results, [{ lease, applied: true }])
    equal((await curlStream('jobs/events?group=g', 1))[0].value, 2)
  },
)

/** The script is text, so that no helper of the compiler gets into it. */
async function pageAt(origin: string, script: string) {
  const page = await browser.newPage()
  await page.goto(origin)
  await page.evaluate(`globalThis.seen = []; ${script}; undefined`)
  const sees = async (count: number) => {
    await page.waitForFunction(`seen.length >= ${count}`)
    return page.evaluate<unknown[]>('seen')
  }
  return { page, sees }
}

await check('consume', 'an EventSource logs in, and resumes by itself after a cut', async () => {
  const sockets = new Set<{ destroy(): void }>()
  const proxy = createProxy((near) => {
    const far = connect(Number(new URL(gateway).port), '127.0.0.1')
    for (const socket of [near, far]) sockets.add(socket.on('error', () => socket.destroy()))
    near.pipe(far).pipe(near)
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}/v1/topics/news/events?${login}`
  const { page, sees } = await pageAt(
    allowed,
    `const source = new EventSource('${url}')
     source.addEventListener('subscribed', () => seen.push('subscribed'))
     source.onmessage = ({ data }) => seen.push(JSON.parse(data).value.text)`,
  )
  // The first cut comes before any record.
  for (const [round, text] of ['a\n\ndata: b', 'c'].entries()) {
    await sees(1 + round * 2)
    for (const socket of sockets) socket.destroy()
    await post('news/records', { text })
  }
  deepEqual(await sees(5), ['subscribed', 'subscribed', 'a\n\ndata: b', 'subscribed', 'c'])
  await page.close()
  for (const socket of sockets) socket.destroy()
  proxy.close()
})

const openSocket = `const socket = new WebSocket('${gateway.replace('http', 'ws')}/v1/websocket?${login}')`

await check('groups', 'a WebSocket subscribes, publishes and acknowledges', async () => {
  const { page, sees } = await pageAt(
    allowed,
    `${openSocket}
     const send = (message) => socket.send(JSON.stringify(message))
     socket.onopen = () => {
       send({ type: 'subscribe', topic: 'chat', group: 'tabs', credit: 1 })
       send({ type: 'publish', topic: 'chat', record: { key: 'ann', value: 'grüß dich' } })
     }
     socket.onmessage = ({ data }) => {
       const { type, record, results } = JSON.parse(data)
       seen.push(record?.value ?? results?.[0].applied ?? type)
       if (record) send({ type: 'ack', leases: [record.lease] })
     }`,
  )
  deepEqual(new Set(await sees(4)), new Set(['subscribed', 'published', 'grüß dich', true]))
  await page.close()
})

await check('security', 'a page of another origin gets no stream and no socket', async () => {
  const { page, sees } = await pageAt(
    foreign,
    `${openSocket}
     const source = new EventSource('${gateway}/v1/topics/news/events?${login}')
     for (const each of [socket, source]) each.onopen = each.onerror = ({ type }) => seen.push(type)`,
  )
  deepEqual(await sees(2), ['error', 'error'])
  await page.close()
})

await checkDriverMap(browser)

await browser.close()
site.close()
broker.child.kill('SIGTERM')
equal((await broker.finish()).code, 0)
