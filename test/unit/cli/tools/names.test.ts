import { exec, execFile } from 'node:child_process'
import { existsSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { afterAll, describe, expect, it } from 'vitest'

const main = fileURLToPath(new URL('../../../../dist/main.js', import.meta.url))
const directory = mkdtempSync(join(tmpdir(), 'ottla-names-'))
afterAll(() => rmSync(directory, { recursive: true }))

/** Returns the standard output. Rejects with the standard error if the program fails. */
async function run(file: string, ...args: string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(process.execPath, [file, ...args])
  return stdout
}

describe('the built program', () => {
  it.each(['kafka-topics', 'kafka-topics.sh'])('is %s when it is called so', async (name) => {
    const link = join(directory, name)
    symlinkSync(main, link)
    expect(await run(link, '--help')).toMatch(/Usage: kafka-topics /)
    expect(await run(main, name, '--help')).toMatch(/Usage: kafka-topics /)
  })

  it('works as kafka-dump-log, which reads files', { tags: 'system' }, async () => {
    const link = join(directory, 'kafka-dump-log.sh')
    symlinkSync(main, link)
    await expect(run(link)).rejects.toThrow('This command needs --files.')
  })

  it.runIf(existsSync('/dev/full'))(
    'reports that its output does not fit on a full disk',
    async () => {
      const command = `"${process.execPath}" "${main}" topic --help > /dev/full`
      await expect(promisify(exec)(command)).rejects.toMatchObject({
        code: 1,
        stderr: expect.stringMatching(/^ottla: cannot write the output: ENOSPC.*\n$/),
      })
    },
  )

  it('works as kafka-server-start under that name', { tags: 'system' }, async () => {
    const link = join(directory, 'kafka-server-start')
    symlinkSync(main, link)
    await expect(run(link)).rejects.toThrow('expected kafka-server-start FILE [--override')
  })
})
