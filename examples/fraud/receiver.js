// The webhook. It knows nothing of Kafka.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { Webhook } from 'standardwebhooks'

/** Calls `onAlert` once for each alert that is signed with the secret. */
export async function startReceiver(secret, onAlert) {
  const webhook = new Webhook(secret)
  const seen = new Set()
  const server = createServer(async (request, response) => {
    let event
    try {
      event = webhook.verify(await text(request), request.headers)
    } catch {
      return response.writeHead(401).end()
    }
    // A request comes again if its response was lost.
    const id = request.headers['webhook-id']
    if (!seen.has(id)) onAlert(event.value)
    seen.add(id)
    response.writeHead(204).end()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return { url: `http://127.0.0.1:${server.address().port}/alerts`, close: () => server.close() }
}
