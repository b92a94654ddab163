import { ErrorCode } from '#protocol'
import { keyOfPartition } from '../../base/partition-key.ts'
import { lastOffsetOf } from '../../records/batch.ts'
import { fetchedBatches } from './batches.ts'
import {
  LimitedMap,
  type Observation,
  type Rule,
  type RuleHost,
  topicOf,
  type Watches,
} from './rule.ts'

/** A commit of one of this many latest offsets is taken for a retry. */
const REMEMBERED_OFFSETS = 16
const MAX_GROUPS = 100

/** What the consumers with one client id do in one partition. */
interface Reader {
  /** The offset from which they would fetch next. */
  position: number
  /** The lowest offset that they went back to. It explains one commit that goes backwards. */
  rewoundTo: number
  readonly byGroup: Map<string, Committer>
}

interface Committer {
  readonly memberId: string
  /** The latest offsets that the member sent, whatever the response. */
  readonly sent: number[]
  /** The latest offset that was accepted. */
  offset: number
  /** Set if that commit went backwards. A seek may commit first, and fetch afterwards. */
  suspicion?: Observation | undefined
}

/** Finds members that commit a lower offset than before, without reading from there again. */
export class BackwardCommitRule implements Rule {
  readonly #host: RuleHost
  readonly #readers: LimitedMap<Reader>

  constructor(host: RuleHost) {
    this.#host = host
    this.#readers = new LimitedMap(host, 'pairs of consumer and partition')
  }

  readonly outside: Watches = {
    Fetch: (context, { topics }, onResponse) => {
      const { broker, clientId } = context
      for (const { topic: name, topicId, partitions } of topics) {
        const id = topicOf(broker, name, topicId)?.topicId
        if (id === undefined) continue
        for (const { partition, fetchOffset } of partitions) {
          const reader = this.#readerOf(id, partition, clientId)
          if (reader !== undefined) moveTo(reader, fetchOffset)
        }
      }
      onResponse((response) => {
        for (const { topic, partition, bytes, positions } of fetchedBatches(context, response)) {
          const reader = this.#readerOf(topic.topicId, partition, clientId)
          if (reader !== undefined) reader.position = lastOffsetOf(bytes, positions.at(-1)!) + 1
        }
      })
    },
    OffsetCommit: ({ broker, clientId }, request, onResponse) => {
      const { groupId: group, memberId } = request
      // A tool that resets offsets is no member.
      if (request.generationIdOrMemberEpoch < 0 || !this.#host.seesAll()) return
      for (const [topicAt, { name, topicId, partitions }] of request.topics.entries()) {
        const topic = topicOf(broker, name, topicId)
        if (topic === undefined) continue
        for (const [at, { partitionIndex, committedOffset: offset }] of partitions.entries()) {
          const reader = this.#readerOf(topic.topicId, partitionIndex, clientId)
          if (reader === undefined || offset < 0) continue
          const committer = this.#committerOf(reader, group, memberId)
          const [before, isRetry] = [committer.offset, committer.sent.includes(offset)]
          if (!isRetry && committer.sent.push(offset) > REMEMBERED_OFFSETS) committer.sent.shift()
          reader.position = Math.max(reader.position, offset)
          onResponse((response) => {
            const code = response?.topics[topicAt]?.partitions[at]?.errorCode
            if (code !== ErrorCode.NONE || offset === committer.offset) return
            if (committer.suspicion !== undefined) this.#host.found(committer.suspicion)
            committer.suspicion = undefined
            committer.offset = offset
            if (offset >= before) return
            if (reader.rewoundTo <= offset) reader.rewoundTo = Number.POSITIVE_INFINITY
            else if (!isRetry) {
              const what = `It committed offset ${offset} after ${before} in partition ${partitionIndex}, and did not fetch from there again.`
              const where = { clientId, group, topic: topic.name, atMs: this.#host.clock.now() }
              committer.suspicion = { kind: 'backward-commit', isAdvice: true, what, ...where }
            }
          })
        }
      }
    },
  }

  #readerOf(topicId: string, partition: number, clientId: string | null): Reader | undefined {
    const make = () => ({ position: 0, rewoundTo: Number.POSITIVE_INFINITY, byGroup: new Map() })
    return this.#readers.obtain(`${keyOfPartition(topicId, partition)} ${clientId}`, make)
  }

  #committerOf({ byGroup }: Reader, group: string, memberId: string): Committer {
    const known = byGroup.get(group)
    if (known?.memberId === memberId) return known
    if (known?.suspicion !== undefined) this.#host.found(known.suspicion)
    // The groups of earlier tests make room.
    if (known === undefined && byGroup.size >= MAX_GROUPS) {
      const [oldest, { suspicion }] = [...byGroup][0]!
      if (suspicion !== undefined) this.#host.found(suspicion)
      byGroup.delete(oldest)
    }
    const committer = { memberId, sent: [], offset: -1 }
    byGroup.set(group, committer)
    return committer
  }

  *judge(): Iterable<Observation> {
    for (const { byGroup } of this.#readers.values()) {
      for (const { suspicion } of byGroup.values()) if (suspicion !== undefined) yield suspicion
    }
  }
}

function moveTo(reader: Reader, offset: number): void {
  if (offset < reader.position) {
    reader.rewoundTo = Math.min(reader.rewoundTo, offset)
    for (const committer of reader.byGroup.values()) {
      if (offset <= committer.offset) committer.suspicion = undefined
    }
  }
  reader.position = offset
}
