import { once } from 'node:events'
import http2 from 'node:http2'
import { expect, it, onTestFinished } from 'vitest'
import { frameOf } from '../../../src/gateways/pubsub/grpc/frames.ts'
import { scriptedPort } from '../../unit/gateways/pubsub/scripted-port.ts'

const { url, streaming, warned } = await scriptedPort()

it('refuses a stream beyond the limit, and serves other calls on its connection', async () => {
  streaming.mockImplementation((_, __, call) => new Promise((end) => call.onAbort(end)))
  // With its default of 10 MB, Node resets these streams itself.
  const session = http2.connect(url, { maxSessionMemory: 256 })
  onTestFinished(() => session.destroy())
  await once(session, 'remoteSettings')
  const headers = { ':method': 'POST', 'content-type': 'application/grpc' }
  const open = (method: string) =>
    session.request({ ':path': `/google.pubsub.v1.${method}`, ...headers }).on('error', () => {})
  // Node 26 takes a queue of all its own requests at once for a flood, before it has sent one.
  for (let count = 1; count <= 10_000; count++) {
    open('Subscriber/StreamingPull')
    if (count % 500 === 0) await expect.poll(() => streaming.mock.calls.length).toBe(count)
  }
  const [refusal] = await once(open('Subscriber/StreamingPull'), 'response')
  expect(refusal['grpc-status']).toBe('8')
  expect(refusal['grpc-message']).toContain('10000 of one client')
  expect(warned).toHaveBeenCalledWith(
    expect.objectContaining({ kind: 'streams' }),
    expect.anything(),
  )
  const call = open('Publisher/GetTopic').end(frameOf('GetTopicRequest', {})).resume()
  expect((await once(call, 'trailers'))[0]['grpc-status']).toBe('0')
})
