import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { startReceiver } from '../../receiver.ts'
import { KINDS, must, SECRETS, urlOf } from '../../secrets.ts'
import { type LogLine, recordingLogger } from '../recording-logger.ts'

export const [ONE, TWO] = ['1'.repeat(64), '2'.repeat(64)]
export const DONE = 'the secrets of services need no key but the first'

export function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'ottla-secrets-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

export function logOf() {
  const lines: LogLine[] = []
  const told = (text: string) => lines.filter(({ message }) => message.includes(text))
  return { lines, told, logger: recordingLogger(lines, ['info', 'warn', 'error']) }
}

export async function newHook() {
  const receiver = await startReceiver()
  onTestFinished(() => receiver.close())
  return receiver.hook()
}

export async function expectAll(urls: Parameters<typeof urlOf>[0]): Promise<void> {
  for (const kind of KINDS) {
    const text = await must('GET', urlOf(urls, kind))
    // The other two are never shown.
    if (kind !== 'webhook' && kind !== 'connector') expect(text).toContain(SECRETS[kind])
  }
}
