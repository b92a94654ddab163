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
  /** A command line that is safe to paste, also twice, or none if there is no such command. */
  readonly remedy: readonly string[]
  /** What else a user can do, each with what it loses. */
  readonly choices: readonly string[]
  /** The page of the manual that explains the choices. */
  readonly page: string
  /** The condition that ends it. It completes "It ends when …". */
  readonly until: string
  /** Whether each new worker of a job finds it again while its cause lasts. Others are handed on. */
  readonly isRechecked?: boolean
  /** Tells this harm from an earlier one with the same text, which a user may have accepted. */
  readonly occurrence?: string
}

export type Parts = Pick<Notice, 'subject' | 'text' | 'until'> &
  Partial<Omit<Notice, 'kind' | 'severity'>>

/** A notice from code that does not know which work it is part of. That work completes it. */
export type Finding = Pick<Notice, 'kind' | 'subject' | 'text'> & Partial<Parts>

const PAGE = 'docs/reference/notices.md'
const ANY_CHOICE = 'Accept it, or copy the data again, which loses what only the copy or total has.'

/** Joins the steps of `remedy`, so that none runs after one has failed. */
export function noticeOf(kind: NoticeKind, { remedy: steps = [], ...parts }: Parts): Notice {
  const line = steps.join(' && ')
  // A terminal neither shows nor takes a control character as it is.
  const remedy = line === '' || /\p{Cc}/u.test(line) ? [] : [line]
  return { kind, severity: KINDS[kind], remedy, choices: [], page: PAGE, ...parts }
}

/** Returns a command line. `command` has our own words and options, and `names` are the user's. */
export function ottla(command: string, ...names: string[]): string {
  const endOfOptions = names.some((name) => name.startsWith('-')) ? ['--'] : []
  return ['ottla', command, ...endOfOptions, ...names.map(shellWord)].join(' ')
}

export function keepAllRecords(topic: string): string {
  return ottla('topic alter -c retention.ms=-1 -c retention.bytes=-1', topic)
}

export function isHarm({ severity }: Notice): boolean {
  return severity !== 'info'
}

/** Reads the notices of a stored status. A later release may have stored kinds of its own. */
export function noticesIn(json: unknown): Notice[] {
  // Those of format 12 have no page, and their commands may destroy data.
  return (Array.isArray(json) ? json.filter(isNotice) : []).map((notice) =>
    notice.page
      ? notice
      : { ...notice, remedy: [], choices: isHarm(notice) ? [ANY_CHOICE] : [], page: PAGE },
  )
}

function isNotice(json: Json): json is Notice {
  const texts = ['kind', 'severity', 'subject', 'text', 'until']
  return (
    isObject(json) &&
    texts.every((name) => typeof json[name] === 'string') &&
    Array.isArray(json['remedy'])
  )
}
