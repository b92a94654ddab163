import { spawnSync } from 'node:child_process'
import { describe, expect, it } from 'vitest'

const PROGRAM = `
  const { cFunctions } = require('${import.meta.dirname}/../../../src/env/node/libc.ts')
  process.on('warning', ({ message }) => console.log(message))
  console.log(cFunctions({ abs: { return: 'i32', arguments: ['i32'] } })?.abs(-7))
  console.log(cFunctions({ no_such_function: {} }))
  process.emitWarning('another warning')`

describe.skipIf(process.platform === 'win32')('a function of C', () => {
  it.each([
    ['is called without a warning', [], '7'],
    ['is missing if the interface is switched off', ['--no-experimental-ffi'], 'undefined'],
    ['is missing without the permission', ['--permission', '--allow-fs-read=*'], 'undefined'],
  ])('%s', (_what, flags, result) => {
    const { stdout } = spawnSync(process.execPath, [...flags, '-e', PROGRAM], { encoding: 'utf8' })
    expect(stdout).toBe(`${result}\nundefined\nanother warning\n`)
  })
})
