import { escapeControls } from '../../base/escape-controls.ts'
import { topicIn } from '../../base/partition-key.ts'
import { SHARE_STATE_TOPIC } from '../../config/internal-topics.ts'
import { warn } from '../../env/node/terminal/warning.ts'
import { NotYet } from '../../env/until.ts'
import {
  commitLines,
  consumerLines,
  positionLines,
  SHOWN_LINES,
  startText,
  unreadLines,
} from '../consumers/consumer-text.ts'
import type { KnownConsumers } from '../consumers/known-consumers.ts'
import type { WaitForIdleOptions } from '../contract/contract.ts'
import type { Instruments } from '../instruments/instruments.ts'
import type { ClusterView } from '../view/cluster-view.ts'
import { caughtUp, groupIn } from '../view/groups.ts'
import type { ReadyConsumers } from '../waits/ready-consumers.ts'
import { idleIf } from '../waits/unrest.ts'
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
    ...consumerLines(consumers, groupId),
    ...positionLines(view, consumers),
  ]
  let lastUnread: string | undefined
  return {
    async topic(topic, reading) {
      view.requireOpen()
      chaosAndCheck?.check?.noteLibrary(topic, 'read')
      const state = await records.stateOf(topic, reading)
      if (state instanceof NotYet) return state
      const isEmpty = state.records.length === 0
      const lines = () => [...troubles(), ...(isEmpty ? unreadLines(consumers, topic) : [])]
      return { records: state.records, text: () => [state.text(), ...lines()].join('\n') }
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

    async unrest(options) {
      const { unrestOf } = await import('../waits/idle.ts')
      await records.produced()
      await ready.ofNewcomers()
      view.requireOpen()
      const result = await unrestOf(view, instruments, options)
      const unread = idleIf(result) === true ? unreadWarning(view, consumers, options) : undefined
      if (unread !== undefined && unread !== lastUnread) warn(unread)
      lastUnread = unread
      return result
    },

    async caughtUp(groupId, topic) {
      view.requireOpen()
      const lines = () => [...troubles(groupId), ...commitLines(consumers, groupId)]
      const result = await caughtUp(view, groupId, topic)
      if (result !== true) return withLines(result, lines)
      warnOfSkipped(consumers, groupId, topic)
      if (!chaosAndCheck?.chaos?.awaitsRedelivery(groupId, topic)) return true
      const complaint = `group ${groupId} has not caught up with the records that come again`
      return withLines(new NotYet(complaint), lines)
    },
  }
}

/** Some clients commit the offset at which they start, and then have no lag behind unread records. */
function warnOfSkipped(known: KnownConsumers, groupId: string, only: string | undefined): void {
  const group = known.groups.get(groupId)
  const isMeant = (name: string) => topicIn(name) === (only ?? topicIn(name))
  const skipped = [...(group?.skipsWrites ?? [])].find(
    ([name]) => isMeant(name) && group?.startedAt.has(name),
  )
  if (group === undefined || skipped === undefined) return
  group.skipsWrites.clear()
  warn(escapeControls(`caughtUp passes, but ${startText(group, ...skipped)}`))
}

/** An application that starts after the test has written looks idle, and has done nothing. */
function unreadWarning(view: ClusterView, known: KnownConsumers, { topics }: WaitForIdleOptions) {
  // Webhooks and the gateways read through share groups, and no request of a client shows that.
  if (view.image.topicsByName.has(SHARE_STATE_TOPIC)) return undefined
  const written = [...known.writes].flatMap(([topic, { clientId }]) =>
    clientId === undefined && topics?.includes(topic) !== false ? topic : [],
  )
  const groups = [...known.groups.values()]
  const read = new Set(groups.flatMap(({ delivered }) => [...delivered.keys()].map(topicIn)))
  for (const { topic, hasWorked } of known.allPositions) if (hasWorked) read.add(topic)
  if (written.length === 0 || written.some((topic) => read.has(topic))) return undefined
  const names = written.slice(-SHOWN_LINES).join(', ')
  return `no consumer has got the records that the test has written to ${names}. If your application should, await waitForConsumer(topic) before you write.`
}

function withLines({ complaint }: NotYet, lines: () => string[]): NotYet {
  return new NotYet(() => [complaint(), ...lines()].join('\n'))
}
