// Starts a broker, the drivers, the consumer and the page.
//   --port N      of the page; default: any free one
//   --seconds N   stops after that time; default: runs until Ctrl-C
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { setTimeout } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { startBroker } from 'ottla'
import { computeArrivals } from './arrivals.js'
import { drive } from './drivers.js'

const { values: options } = parseArgs({
  options: { port: { type: 'string', default: '0' }, seconds: { type: 'string' } },
})

const FILES = new Map([
  ['/', ['index.html', 'text/html']],
  ['/map.js', ['map.js', 'text/javascript']],
  ['/city.js', ['city.js', 'text/javascript']],
  ['/style.css', ['style.css', 'text/css']],
])

// Serves only files: the page gets its events from the broker.
const site = createServer(async (request, response) => {
  const [name, type] = FILES.get(request.url) ?? []
  if (name === undefined) return response.writeHead(404).end()
  const text = await readFile(new URL(`page/${name}`, import.meta.url), 'utf8')
  response.writeHead(200, { 'content-type': `${type}; charset=utf-8` })
  response.end(text.replace('{{gateway}}', (await starting).httpUrl))
})
await once(site.listen(Number(options.port), '127.0.0.1'), 'listening')
const { port } = site.address()

const starting = startBroker({
  http: true,
  topics: ['positions', 'arrivals'].map((name) => ({
    name,
    partitions: 3,
    configs: { 'retention.ms': 600_000, 'segment.ms': 60_000 },
  })),
  properties: { 'ottla.http.allowed.origins': `http://127.0.0.1:${port},http://localhost:${port}` },
})
const broker = await starting
const stopArrivals = await computeArrivals(broker.brokers)
const stopDrivers = drive(broker.httpUrl)

console.log(`The map:    http://127.0.0.1:${port}/`)
console.log(`Its events: curl -N ${broker.httpUrl}/v1/topics/arrivals/events`)

const ends = [once(process, 'SIGINT'), once(process, 'SIGTERM')]
if (options.seconds) ends.push(setTimeout(options.seconds * 1000, null, { ref: false }))
await Promise.race(ends)
await stopDrivers()
await stopArrivals()
await broker.close()
site.close()
site.closeAllConnections()
