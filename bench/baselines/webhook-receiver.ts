// Answers each POST with 204. GET /N is answered when N of them have come since the last GET, with
// the time from the first to the last.
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'

let count = 0
let firstMs = 0
let waiting: { readonly count: number; readonly answer: (ms: string) => void } | undefined

const server = createServer((request, response) => {
  if (request.method === 'GET') {
    count = 0
    waiting = { count: Number(request.url?.slice(1)), answer: (ms) => response.end(ms) }
    response.flushHeaders()
    return
  }
  request.resume().on('end', () => {
    response.writeHead(204).end()
    if (++count === 1) firstMs = performance.now()
    if (count === waiting?.count) waiting.answer(String(performance.now() - firstMs))
  })
})
server.listen(0, '127.0.0.1', () =>
  process.send?.({ port: (server.address() as AddressInfo).port }),
)
