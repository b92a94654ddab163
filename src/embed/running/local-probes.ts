import { topicIn } from '../../base/partition-key.ts'
import { NotYet } from '../../env/until.ts'
import {
  commitLines,
  consumerLines,
  positionLines,
  startText,
  transactionLines,
  unreadLines,
} from '../consumers/consumer-text.ts'
import type { KnownConsumers } from '../consumers/known-consumers.ts'
import type { Instruments } from '../instruments/instruments.ts'
import type { ClusterView } from '../view/cluster-view.ts'
import { caughtUp, groupIn } from '../view/groups.ts'
import type { ReadyConsumers } from '../waits/ready-consumers.ts'
import type { Probes } from '../waits/waits.ts'
import type { TopicRecords } from './topic-records.ts'

/** Returns the probes of the nodes in this process. Each complaint tells of the consumers too. */
export function localProbes(
  view: ClusterView,
  records: TopicRecords,
  ready: ReadyConsumers,
  instruments: Instruments,
): Probes {
  const { consumers, chaosAndCheck } = instruments
  const troubles = (groupId?: string) => [
    ...instruments.lateOutput.warnings,
    ...transactionLines(view),
    ...consumerLines(consumers, groupId),
    ...positionLines(view, consumers),
  ]
  return {
    async topic(topic, reading, from) {
      view.requireOpen()
      chaosAndCheck?.check?.noteLibrary(topic, 'read')
      const state = await records.stateOf(topic, reading, from)
      if (state instanceof NotYet) return state
      const isEmpty = !state.bookmark?.tail.count
      const lines = () => [...troubles(), ...(isEmpty ? unreadLines(consumers, topic) : [])]
      return { ...state, text: () => [state.text(), ...lines()].join('\n') }
    },

    async group(groupId, state) {
      view.requireOpen()
      const group = await groupIn(view, groupId, state)
      if (group instanceof NotYet) return withLines(group, () => consumerLines(consumers, groupId))
      if (state === 'Stable') await ready.ofGroups(groupId)
      return group
    },

    async consumer(topic, partition, options) {
      view.requireOpen()
      await ready.ofNewcomers()
      const result = await ready.wouldRead(topic, partition, options)
      return result === true || withLines(result, troubles)
    },

    async clear(options, allowed) {
      const { clearIfIdle } = await import('../waits/clear-records.ts')
      await records.produced()
      view.requireOpen()
      return clearIfIdle(view, instruments, options, allowed)
    },

    async unrest(options, watched) {
      const { unrestOf } = await import('../waits/idle.ts')
      await records.produced()
      await ready.ofNewcomers()
      view.requireOpen()
      return unrestOf(view, instruments, options, watched)
    },

    async caughtUp(groupId, topic) {
      view.requireOpen()
      const lines = () => [...troubles(groupId), ...commitLines(consumers, groupId)]
      const result = await caughtUp(view, groupId, topic)
      if (result !== true) return withLines(result, lines)
      const skipped = skippedText(consumers, groupId, topic)
      if (skipped !== undefined) return new NotYet(skipped)
      if (!chaosAndCheck?.chaos?.awaitsRedelivery(groupId, topic)) return true
      const complaint = `group ${groupId} has not caught up with the records that come again`
      return withLines(new NotYet(complaint), lines)
    },
  }
}

/** Some clients commit the offset at which they start, and then have no lag behind unread records. */
function skippedText(known: KnownConsumers, groupId: string, only: string | undefined) {
  const group = known.groups.get(groupId)
  const isMeant = (name: string) => topicIn(name) === (only ?? topicIn(name))
  const skipped = [...(group?.skipsWrites ?? [])].find(
    ([name]) => isMeant(name) && group?.startedAt.has(name) && !group.delivered.has(name),
  )
  return group && skipped && startText(group, ...skipped)
}

function withLines({ complaint }: NotYet, lines: () => string[]): NotYet {
  return new NotYet(() => [complaint(), ...lines()].join('\n'))
}
