/**
 * Keeps each GET open as an event stream, and writes the body of a POST to all. It stores nothing.
 */
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'

const streams = new Set<ServerResponse>()

const server = createServer(async (request, response) => {
  if (request.method === 'GET') {
    response.writeHead(200, { 'content-type': 'text/event-stream' })
    response.write('event: subscribed\ndata: {}\n\n')
    streams.add(response.on('close', () => streams.delete(response)))
    return
  }
  const event = Buffer.from(`data: {"value":${Buffer.concat(await request.toArray())}}\n\n`)
  for (const stream of streams) stream.write(event)
  response.end()
})
server.listen(0, '127.0.0.1', () => {
  process.send?.({ port: (server.address() as AddressInfo).port })
})
