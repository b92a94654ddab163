import { KafkaError } from '#protocol'
import { orKafkaError } from '../../broker/api/responses.ts'
import { refusalOfMirror } from '../../broker/replica/produce/mirror-refusal.ts'
import { NotYet } from '../../env/until.ts'
import type { ClusterView, Source } from '../cluster-view.ts'
import { SHOWN_LINES } from '../consumers/consumer-text.ts'
import { partitionName } from '../consumers/known-consumers.ts'
import { UnfinishedWork } from '../consumers/unfinished-work.ts'
import type { ClearRecordsOptions } from '../contract.ts'
import type { Instruments } from '../instruments.ts'
import { isUserTopic } from '../topics.ts'

/** How long one attempt waits for the followers. */
const FOLLOWERS_MS = 2_000

/** Removes the records of the users' topics, unless a client still has work to do. */
export async function clearIfIdle(
  view: ClusterView,
  instruments: Instruments,
  options: ClearRecordsOptions,
): Promise<true | NotYet> {
  const notYet = (...lines: string[]) =>
    new NotYet(`the records cannot be cleared: ${lines.join('\n')}`)
  // A misspelt name throws, since the records of the intended topic would be lost.
  const kept = new Set(options.keep?.map((name) => view.topic(name).name))
  const all = leadersIn(view)
  if (all instanceof NotYet) return notYet(all.complaint())
  const chosen = all.filter(({ replica }) => !kept.has(replica.topic))
  const copy = chosen.find(({ replica }) => refusalOfMirror(replica))?.replica.topic
  if (copy !== undefined) throw new Error(`${copy} is the read-only copy of a mirror; keep it`)
  const topics = new Set(chosen.map(({ replica }) => replica.topic))
  const filled = all.filter(({ replica, endOffset }) => replica.log.logStartOffset < endOffset)
  const sources = new Map(
    filled.map((it) => [partitionName(it.replica.topic, it.replica.index), it]),
  )
  const lines = await new UnfinishedWork(view, instruments, sources, options).describe(topics)
  if (lines.length > 0) return notYet(...lines.slice(0, SHOWN_LINES))
  const grown = (some: readonly Source[]) => {
    const found = some.find(({ replica, endOffset }) => replica.log.logEndOffset > endOffset)
    return found && notYet(`a write to ${found.replica.topic} is under way`)
  }
  // A handler may have handed its work on to a service that was looked at before it.
  const handedOn = grown(all)
  if (handedOn !== undefined) return handedOn
  const outcome = await orKafkaError(Promise.all(chosen.map(removeRecords)))
  if (outcome instanceof KafkaError) return notYet(`a replica has kept them: ${outcome.message}`)
  const late = grown(chosen)
  if (late === undefined) instruments.consumers.noteCleared(kept)
  return late ?? true
}

function leadersIn(view: ClusterView): Source[] | NotYet {
  const { config } = view.newest
  const leaders: Source[] = []
  for (const topic of view.image.topicsByName.values()) {
    for (const index of isUserTopic(config, topic.name) ? topic.partitions.keys() : []) {
      const replica = view.leader(topic, index)
      if (replica instanceof NotYet) return replica
      leaders.push({ replica, endOffset: replica.highWatermark })
    }
  }
  return leaders
}

/** Does what DeleteRecords does, which refuses a compacted topic. */
async function removeRecords({ replica, endOffset }: Source): Promise<void> {
  while (replica.log.logStartOffset < endOffset) {
    replica.requireLeader()
    await replica.log.advanceLogStart(endOffset)
    replica.wakeReaders()
  }
  await replica.leaderState.whenDeletedBelow(endOffset, FOLLOWERS_MS)
}
