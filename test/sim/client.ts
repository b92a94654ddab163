import {
  type ApiName,
  type ClientCodec,
  type CreateTopicsRequestCreatableTopicConfigDraft,
  type CreateTopicsResponseCreatableTopicResult,
  clientCodecs,
  type FetchResponse,
  type FetchResponsePartitionData,
  type JoinGroupResponse,
  type MetadataResponse,
  type OffsetFetchResponse,
  type ProduceResponsePartitionProduceResponse,
  type RequestDrafts,
  type Responses,
  type Writer,
} from '#protocol'
import type { ReleaseFacts } from '../../src/config/like/facts.ts'
import { type Clock, type Network, NetworkError } from '../../src/env/env.ts'
import { Connection, ResponseLost } from './connection.ts'
import { takesSmallSegments, withoutCutBatches } from './like.ts'

export { ResponseLost } from './connection.ts'

export interface Address {
  readonly host: string
  readonly port: number
}

/**
 * Destination of a request: the leader of a partition or a coordinator. All other requests go to
 * any broker.
 */
export type Wanted =
  | {
      readonly partition: Partition
      /** Name of the client, if the request produces. */
      readonly producer?: string
    }
  | { readonly group: string }
  | { readonly transactionalId: string }

export interface ClientOptions {
  readonly network: Network
  readonly clock: Clock
  /** Returns the broker to which a request is sent. */
  readonly addressOf: (wanted: Wanted | undefined) => Address
  readonly name: string
  readonly timeoutMs: number
  /** Selects the Produce and Fetch versions of an old, a middle or a new client. */
  readonly generation: Generation
  /** Simulates a stale coordinator: every fourth OffsetFetch returns the first response. */
  readonly isStale: boolean
  /** Simulates a broken last stable offset: read_committed fetches use read_uncommitted. */
  readonly seesUncommitted: boolean
  /** Configs of every new topic, unless it has its own values. */
  readonly topicConfigs?: Readonly<Record<string, string>> | undefined
  /** The release of Kafka that the brokers behave like, to whose versions the client keeps. */
  readonly release?: ReleaseFacts | undefined
}

export type Generation = 'old' | 'middle' | 'new'

/** The isolation level of a fetch: read_uncommitted or read_committed. */
export type Isolation = 'uncommitted' | 'committed'

const PRODUCE_VERSIONS = { old: 3, middle: 8, new: 9 } as const
const FETCH_VERSIONS = { old: 5, middle: 11, new: 12 } as const
/** First versions of Produce and Fetch with topic ids. */
export const BY_ID = 13
const FETCH_MAX_BYTES = 64 * 1024
const PARTITION_MAX_BYTES = 16 * 1024

export interface Partition {
  readonly topic: string
  readonly index: number
  /**
   * If set, records are produced and fetched by this id, so that they cannot reach another topic of
   * the same name.
   */
  readonly topicId?: string
}

export interface FetchQuery extends Partition {
  readonly offset: number
}

/** The committer of offsets: a member of a generation, or a client outside the group protocol. */
export interface Committer {
  readonly group: string
  readonly generation: number
  readonly memberId: string
}

export const OUTSIDE = { generation: -1, memberId: '' } as const

export type ConfigResource = 'topic' | 'group'

const RESOURCE_TYPES = { topic: 2, group: 32 } as const
const SET = 0

/**
 * A client with one connection to each broker that it uses; lost connections are reopened. Each
 * method sends one request, and throws `AnswerLost` if its outcome is unknown.
 */
export class Client {
  readonly options: ClientOptions
  /** By port; a promise while the connection is being opened. */
  readonly #connections = new Map<number, Connection | Promise<Connection>>()
  #session: FetchSession = NO_SESSION
  #firstCommitted: number | undefined
  #committedResponses = 0

  constructor(options: ClientOptions) {
    this.options = options
  }

  /** Returns the highest version of an API that the brokers offer, as ApiVersions would tell. */
  highestVersion(name: ApiName): number {
    return this.options.release?.api.get(name)?.[1] ?? Number.POSITIVE_INFINITY
  }

  close(): void {
    for (const connection of this.#connections.values()) {
      if (connection instanceof Connection) connection.close('closed by the client')
    }
  }

  async produce(
    partition: Partition,
    acks: -1 | 1,
    batch: Buffer,
  ): Promise<ProduceResponsePartitionProduceResponse> {
    const { topic: name, index, topicId } = partition
    const request = {
      acks,
      timeoutMs: 10_000,
      topicData: [{ name, topicId, partitionData: [{ index, records: batch }] }],
    }
    const version = topicId === undefined ? PRODUCE_VERSIONS[this.options.generation] : BY_ID
    const wanted = { partition, producer: this.options.name }
    const response = await this.send('Produce', version, request, wanted)
    return only(only(response.responses).partitionResponses)
  }

  async initProducerId(): Promise<{
    errorCode: number
    producerId: number
    producerEpoch: number
  }> {
    const request = { transactionalId: null, transactionTimeoutMs: 60_000 }
    return this.send('InitProducerId', 4, request)
  }

  /** Sends a full fetch of one partition, without a session. */
  async fetch(
    send: FetchQuery,
    maxWaitMs: number,
    isolation: Isolation = 'uncommitted',
  ): Promise<FetchResponsePartitionData> {
    const version = send.topicId === undefined ? FETCH_VERSIONS[this.options.generation] : BY_ID
    const response = await this.#fetch([send], maxWaitMs, { id: 0, epoch: -1 }, version, isolation)
    return only(only(response.responses).partitions)
  }

  /** Fetches within a session (KIP-227): only changed partitions are requested and returned. */
  async fetchInSession(
    asks: readonly FetchQuery[],
    maxWaitMs: number,
  ): Promise<Map<string, FetchResponsePartitionData>> {
    const session = this.#session
    const changed = asks.filter((send) => session.offsets.get(keyOf(send)) !== send.offset)
    let response: FetchResponse
    try {
      response = await this.#fetch(changed, maxWaitMs, session, 12)
    } catch (error) {
      this.#session = NO_SESSION
      throw error
    }
    if (response.errorCode !== 0) {
      this.#session = NO_SESSION
      return new Map()
    }
    const isOpen = response.sessionId !== 0
    const offsets = new Map(isOpen ? asks.map((send) => [keyOf(send), send.offset]) : [])
    this.#session = { id: response.sessionId, epoch: isOpen ? session.epoch + 1 : 0, offsets }
    const partitions = new Map<string, FetchResponsePartitionData>()
    for (const { topic, partitions: answered } of response.responses) {
      for (const data of answered)
        partitions.set(keyOf({ topic, index: data.partitionIndex }), data)
    }
    return partitions
  }

  async #fetch(
    asks: readonly FetchQuery[],
    maxWaitMs: number,
    session: { id: number; epoch: number },
    version: number,
    isolation: Isolation = 'uncommitted',
  ): Promise<FetchResponse> {
    const request = {
      isolationLevel: isolation === 'committed' && !this.options.seesUncommitted ? 1 : 0,
      maxWaitMs,
      minBytes: 1,
      maxBytes: FETCH_MAX_BYTES,
      sessionId: session.id,
      sessionEpoch: session.epoch,
      topics: asks.map(({ topic, topicId, index, offset }) => ({
        topic,
        topicId,
        partitions: [
          { partition: index, fetchOffset: offset, partitionMaxBytes: PARTITION_MAX_BYTES },
        ],
      })),
    }
    const response = await this.send(
      'Fetch',
      version,
      request,
      asks.length === 1 ? { partition: asks[0]! } : undefined,
    )
    return this.options.release === undefined ? response : withoutCutBatches(response)
  }

  async listOffset(
    { topic, index }: Partition,
    timestamp: number,
  ): Promise<{ errorCode: number; offset: number }> {
    const partitions = [{ partitionIndex: index, timestamp }]
    const request = { replicaId: -1, topics: [{ name: topic, partitions }] }
    const response = await this.send('ListOffsets', 7, request, { partition: { topic, index } })
    return only(only(response.topics).partitions)
  }

  /** Reads the latest record of a key. */
  readKey(partition: Partition, key: string): Promise<Responses['OttlaReadKey']> {
    const page = { maxRecords: 1, maxBytes: 1, fromOffset: -1, beforeOffset: -1, asOfMs: -1 }
    const request = { topic: partition.topic, key: Buffer.from(key), oldestFirst: false, ...page }
    return this.send('OttlaReadKey', 0, request, { partition })
  }

  metadata(topics: readonly string[]): Promise<MetadataResponse> {
    const request = { topics: topics.map((name) => ({ name })), allowAutoTopicCreation: false }
    return this.send('Metadata', 12, request)
  }

  async createTopic(
    name: string,
    numPartitions: number,
    own: readonly CreateTopicsRequestCreatableTopicConfigDraft[] = [],
  ): Promise<CreateTopicsResponseCreatableTopicResult> {
    const common = Object.entries(this.options.topicConfigs ?? {})
      .filter(([key]) => !own.some((config) => config.name === key))
      .map(([key, value]) => ({ name: key, value }))
    const configs = [...common, ...own].filter(
      (config) => config.name !== 'segment.bytes' || takesSmallSegments(this.options.release),
    )
    const topic = { name, numPartitions, replicationFactor: -1, assignments: [], configs }
    const response = await this.send('CreateTopics', 7, { topics: [topic], timeoutMs: 10_000 })
    return only(response.topics)
  }

  async deleteTopic(name: string): Promise<number> {
    const response = await this.send('DeleteTopics', 5, { topicNames: [name], timeoutMs: 10_000 })
    return only(response.responses).errorCode
  }

  /** Deletes a topic by its id. */
  async deleteTopicId(topicId: string): Promise<number> {
    const request = { topics: [{ name: null, topicId }], timeoutMs: 10_000 }
    const response = await this.send('DeleteTopics', 6, request)
    return only(response.responses).errorCode
  }

  /** Returns undefined if the broker does not know the topic. */
  async topicId(topic: string): Promise<string | undefined> {
    const { errorCode, topicId } = only((await this.metadata([topic])).topics)
    return errorCode === 0 ? topicId : undefined
  }

  async configure(
    resource: ConfigResource,
    name: string,
    values: Readonly<Record<string, string>>,
  ): Promise<number> {
    const configs = Object.entries(values).map(([key, value]) => ({
      name: key,
      configOperation: SET,
      value,
    }))
    const resources = [{ resourceType: RESOURCE_TYPES[resource], resourceName: name, configs }]
    const request = { resources, validateOnly: false }
    const response = await this.send('IncrementalAlterConfigs', 1, request)
    return only(response.responses).errorCode
  }

  /** Moves a partition to these brokers; null cancels a move. Failures are of no interest. */
  async reassign({ topic, index }: Partition, replicas: readonly number[] | null): Promise<void> {
    const partitions = [{ partitionIndex: index, replicas }]
    const request = { timeoutMs: 10_000, topics: [{ name: topic, partitions }] }
    await this.send('AlterPartitionReassignments', 0, request)
  }

  async electUncleanly(): Promise<void> {
    await this.send('ElectLeaders', 2, {
      electionType: 1,
      topicPartitions: null,
      timeoutMs: 10_000,
    })
  }

  /** Moves a broker's replica to another of its log directories. Failures are of no interest. */
  async moveLog(address: Address, { topic, index }: Partition, path: string): Promise<void> {
    const dirs = [{ path, topics: [{ name: topic, partitions: [index] }] }]
    await this.sendAt(address, 'AlterReplicaLogDirs', 2, { dirs })
  }

  async deleteRecords(
    { topic, index }: Partition,
    offset: number,
  ): Promise<{ errorCode: number; lowWatermark: number }> {
    const partitions = [{ partitionIndex: index, offset }]
    const request = { topics: [{ name: topic, partitions }], timeoutMs: 10_000 }
    const response = await this.send('DeleteRecords', 2, request, { partition: { topic, index } })
    return only(only(response.topics).partitions)
  }

  async findCoordinator(group: string): Promise<number> {
    const response = await this.send('FindCoordinator', 3, { key: group, keyType: 0 })
    return response.errorCode
  }

  joinGroup(group: string, memberId: string, sessionTimeoutMs: number): Promise<JoinGroupResponse> {
    const request = {
      groupId: group,
      sessionTimeoutMs,
      rebalanceTimeoutMs: sessionTimeoutMs,
      memberId,
      protocolType: 'consumer',
      protocols: [{ name: 'simulated', metadata: Buffer.alloc(0) }],
    }
    return this.send('JoinGroup', 7, request, {
      group,
    })
  }

  syncGroup(
    committer: Committer,
    assignments: readonly { memberId: string; assignment: Buffer }[],
  ): Promise<{ errorCode: number; assignment: Buffer }> {
    const request = {
      groupId: committer.group,
      generationId: committer.generation,
      memberId: committer.memberId,
      protocolType: 'consumer',
      protocolName: 'simulated',
      assignments,
    }
    return this.send('SyncGroup', 5, request, {
      group: committer.group,
    })
  }

  async heartbeat({ group, generation, memberId }: Committer): Promise<number> {
    const request = { groupId: group, generationId: generation, memberId }
    const response = await this.send('Heartbeat', 4, request, { group })
    return response.errorCode
  }

  async leaveGroup({ group, memberId }: Committer): Promise<number> {
    const request = { groupId: group, members: [{ memberId }] }
    const response = await this.send('LeaveGroup', 4, request, { group })
    return response.errorCode
  }

  async commit(committer: Committer, { topic, index }: Partition, offset: number): Promise<number> {
    const partitions = [{ partitionIndex: index, committedOffset: offset, committedMetadata: null }]
    const request = {
      groupId: committer.group,
      generationIdOrMemberEpoch: committer.generation,
      memberId: committer.memberId,
      topics: [{ name: topic, partitions }],
    }
    const response = await this.send('OffsetCommit', 9, request, { group: committer.group })
    return only(only(response.topics).partitions).errorCode
  }

  /** Returns offset -1 if nothing is committed. */
  async committed(
    group: string,
    { topic, index }: Partition,
  ): Promise<{ errorCode: number; offset: number }> {
    const topics = [{ name: topic, partitionIndexes: [index] }]
    const request = { groupId: group, topics, requireStable: true }
    const response: OffsetFetchResponse = await this.send('OffsetFetch', 7, request, { group })
    if (response.errorCode !== 0) return { errorCode: response.errorCode, offset: -1 }
    const { errorCode, committedOffset } = only(only(response.topics).partitions)
    if (this.options.isStale && errorCode === 0)
      return { errorCode, offset: this.#stale(committedOffset) }
    return { errorCode, offset: committedOffset }
  }

  #stale(offset: number): number {
    this.#firstCommitted ??= offset
    return ++this.#committedResponses % 4 === 0 ? this.#firstCommitted : offset
  }

  protected send<Name extends ApiName>(
    name: Name,
    version: number,
    request: RequestDrafts[Name],
    wanted?: Wanted,
  ): Promise<Responses[Name]> {
    return this.sendAt(this.options.addressOf(wanted), name, version, request)
  }

  /** Sends the request to a certain broker. */
  protected async sendAt<Name extends ApiName>(
    address: Address,
    name: Name,
    preferredVersion: number,
    request: RequestDrafts[Name],
  ): Promise<Responses[Name]> {
    const version = Math.min(preferredVersion, this.highestVersion(name))
    const connection = await this.#connected(address)
    const { writeRequest, readResponse }: ClientCodec<Name> = clientCodecs[name]
    const writeBody = (writer: Writer) => writeRequest(writer, request, version)
    const body = await connection.request(name, version, writeBody, this.options.timeoutMs)
    return readResponse(body, 0, body.length, version)
  }

  async #connected(address: Address): Promise<Connection> {
    const { port } = address
    const known = this.#connections.get(port)
    if (known instanceof Promise) return known
    if (known !== undefined && !known.isClosed) return known
    const connecting = this.#connect(address)
    this.#connections.set(port, connecting)
    try {
      const connection = await connecting
      this.#connections.set(port, connection)
      return connection
    } catch (error) {
      this.#connections.delete(port)
      throw error
    }
  }

  async #connect(address: Address): Promise<Connection> {
    const { network, clock, name } = this.options
    try {
      const connection = await Connection.open(network, clock, address, name)
      this.#session = NO_SESSION
      return connection
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error
      throw new ResponseLost(error.message, { cause: error })
    }
  }
}

interface FetchSession {
  readonly id: number
  readonly epoch: number
  /** Last requested offset by partition. */
  readonly offsets: ReadonlyMap<string, number>
}

const NO_SESSION: FetchSession = { id: 0, epoch: 0, offsets: new Map() }

export function keyOf({ topic, index }: Partition): string {
  return `${topic}-${index}`
}

/** Returns the only element of an array. */
export function only<T>(items: readonly T[]): T {
  const [item] = items
  if (item === undefined || items.length !== 1)
    throw new Error(`${items.length} answers in place of 1`)
  return item
}
