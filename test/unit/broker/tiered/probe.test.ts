import type { IncomingMessage } from 'node:http'
import { describe, expect, it, onTestFinished } from 'vitest'
import { requireConditions } from '../../../../src/broker/tiered/probe.ts'
import { S3Store } from '../../../../src/env/node/stores/s3-store.ts'
import { compareAndSwap } from '../../../../src/env/object-store.ts'
import { refuse, S3Server } from '../../../s3-server.ts'

const UNIQUE = '0123456789abcdef'

function connect({ endpoint }: S3Server): S3Store {
  const credentials = { accessKeyId: 'key', secretAccessKey: 's3cret' }
  const timeouts = { silenceMs: 30_000, perMibMs: 0, busyMs: 1 }
  const place = { bucket: 'b', prefix: '' }
  const store = new S3Store({ url: 's3://b', endpoint, credentials }, place, timeouts)
  onTestFinished(() => store.close())
  return store
}

const probe = (server: S3Server) => requireConditions(connect(server), 'probe', UNIQUE)
const isPut = ({ method }: IncomingMessage) => method === 'PUT'

/** What stores are known to do. */
const HABITS: Record<string, (server: S3Server) => void> = {
  'wants ETags without quotes, as Ceph does': (server) => {
    server.matches = (given, etag) => `"${given}"` === etag
  },
  'takes If-Match for a missing object, as MinIO does': (server) => {
    server.matches = (given, etag) => etag === undefined || given === etag
  },
  'ignores an ETag without quotes': (server) => {
    server.matches = (given, etag) => !given.startsWith('"') || given === etag
  },
  'has weak ETags in its responses to reads': (server) => {
    server.intercept = (request, response) => {
      const set = response.setHeader.bind(response)
      if (!isPut(request)) {
        response.setHeader = (name, value) => set(name, name === 'etag' ? `W/${value}` : value)
      }
      return false
    }
  },
  'has a conflict for each first attempt, as Amazon may': (server) => {
    let puts = 0
    server.intercept = (request, response) =>
      isPut(request) && puts++ % 2 === 0 && refuse(response, 409, 'ConditionalRequestConflict')
  },
  'limits the writes to a key for longer than the SDK retries, as R2 does': (server) => {
    let puts = 0
    server.intercept = (request, response) =>
      isPut(request) && puts++ < 3 && refuse(response, 429, 'TooManyRequests')
  },
  'loses the response to each first attempt': (server) => {
    const seen = new Set<unknown>()
    server.intercept = (request, response) => {
      const content = request.headers['content-md5']
      if (isPut(request) && !seen.has(content)) response.end = () => response.destroy()
      seen.add(content)
      return false
    }
  },
}

describe.each(Object.keys(HABITS))('a store that %s', (habit) => {
  it('passes the probe, and lets a node that has not probed replace only the latest', async () => {
    const server = await S3Server.start()
    HABITS[habit](server)
    await probe(server)
    expect([...server.objects.keys()]).toEqual([])
    server.objects.set('lease', Buffer.from('1'))
    const { etag } = (await connect(server).read('lease'))!
    await compareAndSwap(connect(server), 'lease', Buffer.from('2'), etag)
    const late = compareAndSwap(connect(server), 'lease', Buffer.from('3'), etag)
    await expect(late).rejects.toHaveProperty('failure', 'condition')
    expect(String(server.objects.get('lease'))).toBe('2')
  })
})

describe('the probe', () => {
  it.each(['If-Match', 'If-None-Match'])('names %s if that never holds', async (header) => {
    const server = await S3Server.start()
    server.intercept = ({ headers }, response) =>
      header.toLowerCase() in headers && refuse(response, 412, 'PreconditionFailed')
    const message = expect.stringContaining(`although its condition (${header}) holds`)
    await expect(probe(server)).rejects.toMatchObject({ failure: 'settings', message })
  })

  it('refuses a store that refuses ETags in quotes, and ignores those without', async () => {
    const server = await S3Server.start()
    server.matches = (given) => !given.startsWith('"')
    await expect(probe(server)).rejects.toThrow('ignores the conditions')
  })

  it('gives up on a key that stays busy', async () => {
    const server = await S3Server.start()
    server.intercept = (request, response) =>
      isPut(request) && refuse(response, 409, 'ConditionalRequestConflict')
    await expect(probe(server)).rejects.toHaveProperty('failure', 'unavailable')
  })

  it.each([
    [`${UNIQUE} 1\n`, []],
    ['notes\n', ['notes\n']],
  ])('deletes %j under its name only if a probe has left it', async (content, left) => {
    const server = await S3Server.start()
    server.objects.set('probe', Buffer.from(content))
    await probe(server)
    expect([...server.objects.values()].map(String)).toEqual(left)
  })
})
