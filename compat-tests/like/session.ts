// One seeded sequence of requests on one broker. The same seed makes the same requests on any
// broker, apart from the ids that the broker gives out, as long as the answers are the same.
import {
  type ApiName,
  type ClientCodec,
  clientCodecs,
  ErrorCode,
  type RequestDrafts,
  type Responses,
  Writer,
  ZERO_UUID,
} from '#protocol'
import type { BrokerConnection } from '../../src/client/broker-connection.ts'
import type { ReleaseFacts } from '../../src/config/like/facts.ts'
import { NetworkError } from '../../src/env/env.ts'
import { SeededRandom } from '../../test/sim/seeded-random.ts'
import { until } from '../servers/until.ts'
import { type Answer, answerOf, errorsIn } from './answers.ts'
import { connect } from './brokers.ts'

/** Errors that only say "not yet", after which clients ask again. */
const NOT_YET: readonly number[] = [
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.CONCURRENT_TRANSACTIONS,
]
const RETRIES = 10
const MARKED = { resourceType: 2, resourceName: 'settled' }
let marks = 0

interface Asking {
  readonly version?: number
  /** What is special about the request. */
  readonly note?: string
  readonly errorsOnly?: boolean
}

export class Session {
  readonly answers: Answer[] = []
  readonly random: SeededRandom
  readonly release: ReleaseFacts
  /** The name of the topic, of the group and of the transactional id. */
  readonly name: string
  topicId = ZERO_UUID
  producer = { producerId: -1, producerEpoch: -1 }
  /** The next sequence number for each partition. */
  sequences = [0, 0]
  member = { memberId: '', generationId: -1 }
  readonly #address: string
  #connection: BrokerConnection | undefined

  constructor(address: string, release: ReleaseFacts, name: string, seed: number) {
    this.#address = address
    this.release = release
    this.name = name
    this.random = new SeededRandom(seed)
  }

  /** Returns `usual` most of the time, and else one of the others. */
  mostly<T>(usual: T, ...others: readonly T[]): T {
    return this.random.oneIn(8) ? this.random.pick(others) : usual
  }

  /** Draws a version that the release has, and now and then one that only Ottla has. */
  version(name: ApiName, from = 0, upTo = Infinity): number {
    const { oldestVersion, newestVersion } = clientCodecs[name]
    const all = [oldestVersion, newestVersion] as const
    const [lowest, highest] = this.random.oneIn(25) ? all : (this.release.api.get(name) ?? all)
    const last = Math.min(highest, newestVersion, upTo)
    const first = Math.min(last, Math.max(lowest, oldestVersion, from))
    return this.random.oneIn(2) ? last : this.random.between(first, last)
  }

  /** Sends a request and notes the answer. Resolves to the response if that has no error. */
  async ask<Name extends ApiName>(
    name: Name,
    request: RequestDrafts[Name],
    options: Asking = {},
  ): Promise<Responses[Name] | undefined> {
    const response = await this.tell(name, request, options)
    return response !== undefined && errorsIn(response).length === 0 ? response : undefined
  }

  /** Like `ask`, but resolves to any response, and to undefined if the connection was closed. */
  async tell<Name extends ApiName>(
    name: Name,
    draft: RequestDrafts[Name],
    { version = this.version(name), note = '', errorsOnly = false }: Asking = {},
  ): Promise<Responses[Name] | undefined> {
    const request = expressible(name, version, draft)
    let response: Responses[Name] | undefined
    try {
      for (let retry = 0; retry <= RETRIES; retry++) {
        response = await (await this.broker()).requestIn(version, name, request)
        if (!errorsIn(response).some((code) => NOT_YET.includes(code))) break
        await new Promise((resolve) => setTimeout(resolve, 10 * retry))
      }
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      if (error.code === 'ETIMEDOUT') throw new Error(`${this.name}, ${name}: ${error.message}`)
    }
    const answer = answerOf({ name, version, note, request, response })
    this.answers.push(errorsOnly ? { ...answer, fields: {} } : answer)
    return response
  }

  /** The connection, for requests whose answers are not compared. */
  async broker(): Promise<BrokerConnection> {
    if (!this.#connection?.isOpen) this.#connection = await connect(this.#address)
    return this.#connection
  }

  /**
   * Waits until the broker acts on all changes of the metadata. Kafka shows a change before it has
   * acted on it, but not before it has acted on the one before.
   */
  async settle(): Promise<void> {
    const broker = await this.broker()
    for (const value of [String(++marks), String(++marks)]) {
      const name = 'flush.ms'
      await broker.request('IncrementalAlterConfigs', {
        resources: [{ ...MARKED, configs: [{ name, configOperation: 0, value }] }],
        validateOnly: false,
      })
      await until('a change of the metadata shows', async () => {
        const resources = [{ ...MARKED, configurationKeys: [name] }]
        const { results } = await broker.request('DescribeConfigs', { resources })
        return results[0]?.configs[0]?.value === value
      })
    }
  }

  /** Waits until the markers of the transaction are written. */
  async markersWritten(): Promise<void> {
    const isWritten = async () => {
      const request = { transactionalIds: [this.name] }
      const described = await (await this.broker()).request('DescribeTransactions', request)
      return !described.transactionStates[0]?.transactionState.startsWith('Prepare')
    }
    await until('the transaction ends', isWritten)
  }

  /** Notes the member. Kafka 4 describes a new group only once its record is committed. */
  async joined({ memberId, generationId }: Session['member']): Promise<void> {
    this.member = { memberId, generationId }
    await until('the group shows', async () => {
      const described = await (await this.broker()).request('DescribeGroups', {
        groups: [this.name],
      })
      return described.groups[0]?.members.length === 1
    })
  }

  close(): void {
    this.#connection?.close()
  }
}

/** Returns the request without the fields that its version does not have. */
function expressible<Name extends ApiName>(
  name: Name,
  version: number,
  request: RequestDrafts[Name],
): RequestDrafts[Name] {
  const codec: ClientCodec<Name> = clientCodecs[name]
  try {
    codec.writeRequest(new Writer(), request, version)
    return request
  } catch (error) {
    const [, owner, field = ''] = /(\w+)\.(\w+) cannot be expressed/.exec(String(error)) ?? []
    if (owner === undefined) throw error
    const drop = (value: unknown): void => {
      if (typeof value !== 'object' || value === null || Buffer.isBuffer(value)) return
      const isTop = owner === `${name}Request`
      if (isTop || value !== request) Reflect.deleteProperty(value, field)
      if (!isTop) Object.values(value).forEach(drop)
    }
    drop(request)
    return expressible(name, version, request)
  }
}

/** Makes what all sequences need: the topic that `settle` changes, and both coordinators. */
export async function prepare(address: string): Promise<void> {
  const broker = await connect(address)
  const topic = { name: MARKED.resourceName, numPartitions: 1, replicationFactor: 1 }
  const topics = [{ ...topic, assignments: [], configs: [] }]
  await broker.request('CreateTopics', { topics, timeoutMs: 30_000 })
  await until('the coordinators serve', async () => {
    const responses = [
      await broker.request('FindCoordinator', { keyType: 0, coordinatorKeys: ['first'] }),
      await broker.request('FindCoordinator', { keyType: 1, coordinatorKeys: ['first'] }),
      await broker.request('OffsetFetch', { groups: [{ groupId: 'first', topics: null }] }),
      await broker.request('InitProducerId', { transactionalId: 'first', transactionTimeoutMs: 1 }),
    ]
    return errorsIn(responses).length === 0
  })
  broker.close()
}
