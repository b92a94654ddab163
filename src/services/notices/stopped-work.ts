// The notices of work that has stopped. They follow from its state, so nothing stores them.
import { type Notice, noticeOf } from './notice.ts'

/** A failure that has `choices` is one that `retry` cannot mend. */
export function failed(
  subject: string,
  text: string,
  retry: string,
  choices: readonly string[] = [],
): Notice {
  const until = 'the cause is removed, and the work runs again'
  return noticeOf('failed', {
    subject,
    text,
    remedy: choices.length > 0 ? [] : [retry],
    choices,
    until,
  })
}

/** The work goes on by itself, so it needs no command. */
export function heldUp(name: string, text: string): Notice {
  const [, subject = name] = /^there is no topic ([\w.-]+)/.exec(text) ?? []
  const choices = ['Remove the cause. Waiting loses only what retention removes meanwhile.']
  return noticeOf('held-up', { subject, text, choices, until: 'the cause is removed' })
}

/** `worker` starts a standalone worker, if the work is for one. */
export function unassigned(subject: string, text: string, worker: string | undefined): Notice {
  const how = worker
    ? { remedy: [worker] }
    : { choices: ['Restart a node with this service in --with.'] }
  return noticeOf('unassigned', { subject, text, until: 'a node has taken it', ...how })
}
