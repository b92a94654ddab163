/** Reads the body of each request, stores nothing, and answers as the gateway does. */
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'

const ANSWER = '{"topic":"bench","stored":1,"records":[{"partition":0,"offset":123456}]}'

const server = createServer((request, response) => {
  request.resume().on('end', () => {
    response.setHeader('content-type', 'application/json')
    response.end(ANSWER)
  })
})
server.listen(0, '127.0.0.1', () => {
  process.send?.({ port: (server.address() as AddressInfo).port })
})
