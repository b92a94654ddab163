import type { Clock, HttpListenOptions } from '../../../src/env/env.ts'
import type { Settings, SimBroker } from '../broker.ts'
import { bodyOf, bytesOf } from './http.ts'
import type { NodeServices } from './node-services.ts'
import type { Fault, ServiceName } from './simulate.ts'

/** Breaks a promise of a service from outside. The checks must find it. */
export interface Bug {
  inject(services: NodeServices, machine: SimBroker): void
  /** The only fault of the run, if the bug needs a certain one. */
  readonly fault?: Fault
  readonly settings?: Settings
}

type Respond = HttpListenOptions['respond']

export const bugs: Record<ServiceName, Bug> = {
  /** An id is returned before its schema is durable. */
  registry: unsynced('_schemas'),

  /** A record is accepted whatever its receiver has answered. */
  webhooks: {
    inject(services) {
      services.httpSeenBy = (http) => ({
        ...http,
        async client(options) {
          const { request, close } = await http.client(options)
          return { request: async (given) => ({ ...(await request(given)), status: 200 }), close }
        },
      })
    },
  },

  /** CONNACK and SUBACK are sent before sessions are durable. */
  mqtt: unsynced('_ottla_mqtt'),

  /** An acknowledgement is answered at once, and stored two seconds later. */
  pubsub: {
    fault: ['services', 3],
    ...responding((respond, clock) => async (request) => {
      if (!request.path.endsWith(':acknowledge')) return respond(request)
      const body = bodyOf(await bytesOf(request.body))
      clock.after(2_000, () => void respond({ ...request, body, onClose: () => undefined }))
      return { status: 200, headers: {}, body: '{}' }
    }),
  },

  /** A split or a merge puts the end of a shard one record too early. */
  kinesis: responding((respond) => async (request) => {
    const response = await respond(request)
    const json = JSON.parse(String(await bytesOf(response.body)) || '{}')
    if (json.ChildShards !== undefined) json.Records.pop()
    return { ...response, body: JSON.stringify(json) }
  }),
}

/** Syncs of a topic store nothing. The write-ahead log is off, as it would restore the records. */
function unsynced(topic: string): Bug {
  return {
    fault: ['power', 3],
    settings: { 'ottla.log.wal.max.bytes': '0' },
    inject(_services, { disk }) {
      const open = disk.open.bind(disk)
      disk.open = (path, mode) => {
        const file = open(path, mode)
        if (path.includes(`/${topic}-`) && path.endsWith('.log')) file.sync = async () => undefined
        return file
      }
    },
  }
}

/** Wraps the handler of each port. */
function responding(wrap: (respond: Respond, clock: Clock) => Respond): Bug {
  return {
    inject(services) {
      services.httpSeenBy = (http, clock) => ({
        ...http,
        listen: (options) => http.listen({ ...options, respond: wrap(options.respond, clock) }),
      })
    },
  }
}
