import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { postgresSource } from '../../../../../src/services/connect/postgres/source/definition.ts'

const CODE = new URL(
  '../../../../../src/services/connect/runtime/worker/plugin-code.ts',
  import.meta.url,
)

it('gives the heap of the Postgres source room only under a limit that has it', {
  tags: 'system',
}, async () => {
  // The tag changes with V8's flags, which are those of a whole process.
  const script = `
    import { cachedDataVersionTag } from 'node:v8'
    import { loadPlugin } from '${CODE}'
    const before = cachedDataVersionTag()
    for (const megabytes of [192, 1024]) {
      await loadPlugin('${postgresSource.className}', megabytes * 2 ** 20)
      console.log(megabytes, cachedDataVersionTag() === before ? 'as it was' : 'room')
    }`
  const words = ['--input-type=module', '--eval', script]
  const { stdout } = await promisify(execFile)(process.execPath, words, { env: {} })
  expect(stdout).toBe('192 as it was\n1024 room\n')
})
