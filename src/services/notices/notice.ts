import { isObject, type Json } from '../../base/json/json.ts'
import { shellWord } from '../../base/shell-word.ts'
import { KINDS, type NoticeKind, type Severity } from './kinds.ts'

/** Something that a connector, a query, a webhook or a mirror has to tell its operator. */
export type Notice = {
  readonly kind: NoticeKind
  readonly severity: Severity
  /** The tables, columns or topics that it concerns, or else the name of the work. */
  readonly subject: string
  /** What has happened. It names the subject. */
  readonly text: string
  /** The shell commands that mend it, in their order. Only advice may have none. */
  readonly remedy: readonly string[]
  /** The condition that ends it. It completes "It ends when …". */
  readonly until: string
  /** Whether each new worker of a job finds it again while its cause lasts. Others are handed on. */
  readonly isRechecked?: boolean
}

/** A notice from code that does not know which work it is part of. That work completes it. */
export type Finding = Pick<Notice, 'kind' | 'subject' | 'text'> &
  Partial<Pick<Notice, 'remedy' | 'until' | 'isRechecked'>>

export function noticeOf(kind: NoticeKind, parts: Omit<Notice, 'kind' | 'severity'>): Notice {
  return { kind, severity: KINDS[kind], ...parts }
}

/** Returns a step of a remedy that calls `ottla`. Words in capitals are for the user to fill in. */
export function ottla(...words: string[]): string {
  return ['ottla', ...words].map(shellWord).join(' ')
}

export function keepLonger(topic: string): string {
  return ottla('topic', 'alter', topic, '-c', 'retention.ms=TIME')
}

export function isHarm({ severity }: Notice): boolean {
  return severity !== 'info'
}

/** Reads the notices of a stored status. A later release may have stored kinds of its own. */
export function noticesIn(json: unknown): Notice[] {
  return Array.isArray(json) ? json.filter(isNotice) : []
}

function isNotice(json: Json): json is Notice {
  const texts = ['kind', 'severity', 'subject', 'text', 'until']
  return (
    isObject(json) &&
    texts.every((name) => typeof json[name] === 'string') &&
    Array.isArray(json['remedy'])
  )
}
