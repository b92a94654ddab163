import type { Finding } from '../../../notices/notice.ts'

/** Returns a finding about the script if there is a text, and else none. */
export function ofScript(kind: Finding['kind'], text: string | undefined): Finding[] {
  return text === undefined ? [] : [{ kind, subject: 'the script', text, isRechecked: true }]
}
