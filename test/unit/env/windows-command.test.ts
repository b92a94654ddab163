import { expect, it } from 'vitest'
import { windowsCommand } from '../../../src/env/node/process/child-process.ts'

it.each([
  [['npm', 'test', '--', '--grep=a'], 'npm test -- --grep=a'],
  [['./node_modules/.bin/vitest', 'run'], '"./node_modules/.bin/vitest" run'],
  [['C:\\Program Files\\a.exe', ''], '"C:\\Program Files\\a.exe" ""'],
  [['a&b', 'say "hi"', 'end \\'], '"a&b" "say ""hi""" "end \\\\"'],
])('%j is %s for the shell of Windows', (words, command) => {
  expect(windowsCommand(words)).toBe(command)
})
