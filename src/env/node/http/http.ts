import type { Http } from '../../env.ts'

/** Imports on demand: loading Node's HTTP would slow down the start of brokers that need none. */
export const nodeHttp: Http = {
  listen: async (options) => (await import('./http-server.ts')).listen(options),
  client: async (options) => new (await import('./http-client.ts')).NodeHttpClient(options),
}
