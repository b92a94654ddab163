import { Operation, PatternType, Permission, ResourceType } from '../../security/acls/acl.ts'
import { UsageError } from '../usage-error.ts'

type Codes = Readonly<Record<string, number>>

/** Returns the name of a code as Kafka prints it, such as IDEMPOTENT_WRITE. */
function nameOf(codes: Codes, code: number): string {
  return Object.entries(codes).find(([, each]) => each === code)?.[0] ?? 'UNKNOWN'
}

export const operationName = (code: number) => nameOf(Operation, code)
export const permissionName = (code: number) => nameOf(Permission, code)
export const patternName = (code: number) => nameOf(PatternType, code)
export const resourceName = (code: number) => nameOf(ResourceType, code)

/** Parses `IdempotentWrite`, `idempotent_write` and similar spellings. Throws `UsageError`. */
export function operationOf(word: string): number {
  return codeOf(Operation, word, 'operation')
}

export function patternOf(word: string): number {
  return codeOf(PatternType, word, 'pattern type')
}

function codeOf(codes: Codes, word: string, what: string): number {
  const plain = (text: string) => text.replaceAll(/[_-]/g, '').toLowerCase()
  const found = Object.entries(codes).find(([name]) => plain(name) === plain(word.trim()))
  if (found !== undefined) return found[1]
  throw new UsageError(`"${word}" is not a valid ${what}: ${Object.keys(codes).join(', ')}`)
}

/** Checks a principal such as `User:alice`. Throws `UsageError`. */
export function principalOf(word: string): string {
  if (/^[^:]+:.+$/.test(word)) return word
  throw new UsageError(`expected a string in format principalType:principalName but got ${word}`)
}
