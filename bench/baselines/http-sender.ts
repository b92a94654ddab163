/** For a request with `{ url, file, atOnce }`, posts each line of the file, and then responds. */
import { readFileSync } from 'node:fs'
import { Agent, createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'

const server = createServer(async (order, done) => {
  const { url, file, atOnce } = JSON.parse(await text(order))
  const agent = new Agent({ keepAlive: true })
  const lines = readFileSync(file, 'utf8').trimEnd().split('\n').values()
  const send = async () => {
    for (const line of lines) {
      await new Promise((resolve) => {
        const options = { method: 'POST', agent, headers: { 'content-type': 'application/json' } }
        request(url, options, (response) => response.resume().on('end', resolve)).end(line)
      })
    }
  }
  await Promise.all(Array.from({ length: atOnce }, send))
  agent.destroy()
  done.end()
})
server.listen(0, '127.0.0.1', () => {
  process.send?.({ port: (server.address() as AddressInfo).port })
})
