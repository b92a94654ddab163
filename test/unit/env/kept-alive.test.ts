import { execFile } from 'node:child_process'
import path from 'node:path'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'

it('a process stays alive while a start waits for a timer', async () => {
  const patient = path.join(import.meta.dirname, 'patient-process.ts')
  const { stdout } = await promisify(execFile)(process.execPath, [patient])
  expect(stdout).toBe('waited\n')
}, 60_000)
