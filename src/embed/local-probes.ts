import { NotYet } from '../env/until.ts'
import type { ClusterView } from './cluster-view.ts'
import { commitLines, consumerLines, unreadLines } from './consumers/consumer-text.ts'
import type { ReadyConsumers } from './consumers/ready-consumers.ts'
import { caughtUp, groupIn } from './groups.ts'
import type { Instruments } from './instruments.ts'
import type { TopicRecords } from './records/topic-records.ts'
import type { Probes } from './waits.ts'

/** Returns the probes of the nodes in this process. Each complaint tells of the consumers too. */
export function localProbes(
  view: ClusterView,
  records: TopicRecords,
  ready: ReadyConsumers,
  { consumers, chaosAndCheck }: Instruments,
): Probes {
  return {
    async topic(topic, reading) {
      view.requireOpen()
      chaosAndCheck?.check?.noteLibrary(topic, 'read')
      const state = await records.stateOf(topic, reading)
      if (state instanceof NotYet) return state
      const isEmpty = state.records.length === 0
      const inputs = [...records.written].filter((name) => isEmpty && name !== topic)
      const lines = () => [...consumerLines(consumers), ...unreadLines(consumers, inputs)]
      return { records: state.records, text: () => [state.text(), ...lines()].join('\n') }
    },

    async group(groupId, state) {
      view.requireOpen()
      const group = await groupIn(view, groupId, state)
      if (group instanceof NotYet) return withLines(group, () => consumerLines(consumers, groupId))
      if (state === 'Stable') await ready.ofGroups(groupId)
      return group
    },

    async caughtUp(groupId, topic) {
      view.requireOpen()
      const lines = () => [...consumerLines(consumers, groupId), ...commitLines(consumers, groupId)]
      const result = await caughtUp(view, groupId, topic)
      if (result !== true) return withLines(result, lines)
      if (!chaosAndCheck?.chaos?.awaitsRedelivery(groupId, topic)) return true
      const complaint = `group ${groupId} has not caught up with the records that come again`
      return withLines(new NotYet(complaint), lines)
    },
  }
}

function withLines({ complaint }: NotYet, lines: () => string[]): NotYet {
  return new NotYet(() => [complaint(), ...lines()].join('\n'))
}
