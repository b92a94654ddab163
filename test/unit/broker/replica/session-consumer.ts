import { ErrorCode, type FetchRequestDraft, type FetchResponse, ZERO_UUID } from '#protocol'
import { fetch } from '../../../../src/broker/api/handlers/fetch.ts'
import { baseOffsetOf, sizeOf } from '../../../../src/records/batch.ts'
import { DEFAULT_DECOMPRESSION_LIMITS } from '../../../../src/records/codecs/codec.ts'
import { recordsOf } from '../../../../src/records/decompress.ts'
import { client } from '../api/handler-client.ts'
import type { World } from './world.ts'

const send = client('Fetch', fetch)

export interface ConsumerOptions {
  readonly byId: boolean
  readonly sessions: boolean
  readonly readCommitted: boolean
  readonly maxBytes: number
  readonly partitionMaxBytes: number
  readonly minBytes: number
}

interface Position {
  readonly topic: string
  readonly topicId: string
  readonly index: number
  offset: number
  /** The state that the broker keeps for the session. */
  sentOffset: number
  readonly values: string[]
}

/**
 * A consumer like those of real clients: it keeps its positions, names only changes in a session
 * (KIP-227), skips records before its position, and fails on any gap.
 */
export class SessionConsumer {
  readonly positions: Position[] = []
  readonly #world: World
  readonly #options: ConsumerOptions
  readonly #version: number
  #sessionId = 0
  #epoch = 0

  constructor(world: World, topics: Record<string, number>, options: ConsumerOptions) {
    this.#world = world
    this.#options = options
    this.#version = options.byId ? 16 : 11
    for (const [topic, partitions] of Object.entries(topics)) {
      const topicId = world.idOf(topic)
      for (let index = 0; index < partitions; index++) {
        this.positions.push({ topic, topicId, index, offset: 0, sentOffset: -1, values: [] })
      }
    }
  }

  async poll(maxWaitMs: number): Promise<void> {
    const isFull = this.#epoch <= 0
    const wanted = this.positions.filter(
      ({ offset, sentOffset }) => isFull || offset !== sentOffset,
    )
    const response = await send(this.#world.call(this.#version), this.#request(wanted, maxWaitMs))
    if (response.errorCode !== ErrorCode.NONE) {
      this.#epoch = 0
      this.#sessionId = 0
      return
    }
    for (const position of wanted) position.sentOffset = position.offset
    this.#followSession(response)
    this.#consume(response)
  }

  #request(wanted: readonly Position[], maxWaitMs: number): FetchRequestDraft {
    const { maxBytes, minBytes, partitionMaxBytes, readCommitted, sessions } = this.#options
    return {
      maxWaitMs,
      minBytes,
      maxBytes,
      isolationLevel: readCommitted ? 1 : 0,
      sessionId: sessions ? this.#sessionId : 0,
      sessionEpoch: sessions ? this.#epoch : -1,
      topics: wanted.map(({ topic, topicId, index, offset }) => ({
        topic,
        topicId,
        partitions: [{ partition: index, fetchOffset: offset, partitionMaxBytes }],
      })),
    }
  }

  #followSession({ sessionId }: FetchResponse): void {
    this.#sessionId = sessionId
    this.#epoch = this.#options.sessions && sessionId !== 0 ? this.#epoch + 1 : 0
  }

  #consume(response: FetchResponse): void {
    for (const { topic, topicId, partitions } of response.responses) {
      for (const { partitionIndex, errorCode, records } of partitions) {
        const position = this.positions.find(
          (known) =>
            known.index === partitionIndex &&
            (topicId === ZERO_UUID ? known.topic === topic : known.topicId === topicId),
        )
        if (position === undefined) throw new Error(`not asked for ${topic}-${partitionIndex}`)
        if (errorCode === ErrorCode.NONE) take(position, Buffer.concat(records ?? []))
        else if (errorCode !== ErrorCode.NOT_LEADER_OR_FOLLOWER) throw new Error(`${errorCode}`)
      }
    }
  }
}

function take(position: Position, bytes: Buffer): void {
  for (let at = 0; at < bytes.length; at += sizeOf(bytes, at)) {
    const baseOffset = baseOffsetOf(bytes, at)
    const cursor = recordsOf(bytes, at, DEFAULT_DECOMPRESSION_LIMITS)
    while (cursor.next()) {
      const offset = baseOffset + cursor.offsetDelta
      if (offset < position.offset) continue
      if (offset > position.offset) throw new Error(`gap at ${position.offset}: got ${offset}`)
      position.values.push(cursor.value()!.toString())
      position.offset = offset + 1
    }
  }
}
