// The notices of work that has stopped. They follow from its state, so nothing stores them.
import { type Notice, noticeOf, ottla } from './notice.ts'

export function failed(subject: string, text: string, remedy: readonly string[]): Notice {
  const until = 'the cause is removed, and the work runs again'
  return noticeOf('failed', { subject, text, remedy, until })
}

/** `remedy` is for any other cause than a missing topic. */
export function heldUp(subject: string, text: string, remedy: readonly string[]): Notice {
  const [, topic] = /^there is no topic ([\w.-]+)/.exec(text) ?? []
  return noticeOf('held-up', {
    subject: topic ?? subject,
    text,
    remedy: topic === undefined ? remedy : [ottla('topic', 'create', topic)],
    until: topic === undefined ? 'the cause is removed' : 'the topic exists, or is no longer read',
  })
}

/** `command` starts a node or a worker that can run the work. */
export function unassigned(subject: string, text: string, command: string): Notice {
  return noticeOf('unassigned', { subject, text, remedy: [command], until: 'a node has taken it' })
}
