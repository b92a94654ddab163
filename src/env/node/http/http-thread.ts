// The script of the thread behind `ThreadedHttp`.
import type { NetworkError } from '../../env.ts'
import { workerThreads } from '../process/thread.ts'
import { NodeHttpClient } from './http-client.ts'
import type { Job, Outcome } from './threaded-http.ts'

const clients = new Map<string, NodeHttpClient>()

workerThreads().parentPort?.on('message', async ({ options, request, port, done }: Job) => {
  const client = clients.getOrInsertComputed(
    JSON.stringify(options),
    () => new NodeHttpClient(options),
  )
  const outcome: Outcome = await client.request({ ...request, url: new URL(request.url) }).then(
    ({ status, header, body }) => ({ status, contentType: header('content-type'), body }),
    ({ code, message }: NetworkError) => ({ code, message }),
  )
  port.postMessage(outcome)
  Atomics.store(done, 0, 1)
  Atomics.notify(done, 0)
})
