// A context is a space of subjects and ids of its own. Here it is written as the prefix of its
// subjects: `:.team:`, and nothing for the default context. That prefix alone is also the name
// under which the settings and the mode of the context are stored.
import { RegistryError, RegistryErrorCode } from './registry-error.ts'

export const DEFAULT_CONTEXT = ''
/** This context has no schemas. It holds the default settings for all other contexts. */
export const GLOBAL_CONTEXT = ':.__GLOBAL:'
/** A search prefix that begins with this matches subjects in all contexts. */
export const ANY_CONTEXT = ':*:'

const MAX_SUBJECT = 1_024
const RESERVED = ['__GLOBAL', '__EMPTY']

export function contextOf(subject: string): string {
  if (!subject.startsWith(':.')) return DEFAULT_CONTEXT
  const end = subject.indexOf(':', 2)
  return end < 0 ? `${subject}:` : subject.slice(0, end + 1)
}

/** The subject without its context; empty if it is only a context. */
export function nameOf(subject: string): string {
  return subject.slice(contextOf(subject).length)
}

/** Prefixes the subject with the context, unless it names one. `:.:` names the default context. */
export function qualifySubject(subject: string, context = DEFAULT_CONTEXT): string {
  if (subject.startsWith(':.:')) return subject.slice(':.:'.length)
  return subject.startsWith(':.') || subject.startsWith(ANY_CONTEXT) ? subject : context + subject
}

/** Parses a context written as `team`, `.team` or `:.team:`. Throws `RegistryError`. */
export function contextNamed(given: string): string {
  const name = given.replace(/^:?\.?/, '').replace(/:$/, '')
  if (!name.includes(':')) return name === '' ? DEFAULT_CONTEXT : `:.${name}:`
  const reason = `Context name '${name}' cannot contain a colon`
  throw new RegistryError(RegistryErrorCode.BAD_REQUEST, reason)
}

/** Returns the name used in responses and records: `.team`, or `.` for the default context. */
export function contextName(context: string): string {
  return context === DEFAULT_CONTEXT ? '.' : context.slice(1, -1)
}

export function hasPrefix(subject: string, prefix: string): boolean {
  if (prefix.startsWith(ANY_CONTEXT)) {
    return nameOf(subject).startsWith(prefix.slice(ANY_CONTEXT.length))
  }
  return contextOf(subject) === contextOf(prefix) && subject.startsWith(prefix)
}

/** Throws `RegistryError` unless this subject or context can have settings. */
export function mustBeValidScope(scope: string): void {
  if (scope.length > MAX_SUBJECT) {
    throw invalid(`${scope.slice(0, 40)}…`, `it has more than ${MAX_SUBJECT} characters`)
  }
  if (/\p{Cc}/u.test(scope)) throw invalid(scope, 'it contains control characters')
  if (scope.startsWith(ANY_CONTEXT)) throw invalid(scope, `${ANY_CONTEXT} is only for searches`)
  if (RESERVED.includes(nameOf(scope))) throw invalid(scope, 'the name is reserved')
}

/** Throws `RegistryError` unless this subject can have schemas. */
export function mustBeValidSubject(subject: string): void {
  mustBeValidScope(subject)
  if (nameOf(subject) === '') throw invalid(subject || ':.:', 'it names only a context')
  if (contextOf(subject) === GLOBAL_CONTEXT) throw invalid(subject, 'its context is reserved')
}

function invalid(subject: string, cause: string): RegistryError {
  const reason = `The specified subject ${JSON.stringify(subject)} is not valid: ${cause}`
  return new RegistryError(RegistryErrorCode.INVALID_SUBJECT, reason)
}
