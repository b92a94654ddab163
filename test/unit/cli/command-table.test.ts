import { readdirSync, readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { COMMANDS, fileNameOf } from '../../../src/cli/command-table.ts'
import { built, OttlaProcess } from './process.ts'

const ottla = (line: string) => new OttlaProcess(line.split(' '), '.').end()

describe('the table of commands', () => {
  it('has each name once', () => {
    expect(new Set(COMMANDS.map(({ name }) => name)).size).toBe(COMMANDS.length)
  })

  it('has a row for each file of a broker command', () => {
    const files = readdirSync(new URL('../../../src/cli/commands/entries', import.meta.url))
    const rows = COMMANDS.filter(({ program }) => program === 'broker')
    expect(files.sort()).toEqual(rows.map((row) => `${fileNameOf(row)}.ts`).sort())
  })
})

describe('the built program', () => {
  it.each(COMMANDS.map(({ name }) => name).filter((name) => name !== 'help'))(
    'finds the program and the file of %s',
    async (name) => {
      const { code, stdout, stderr } = await ottla(`help ${name}`)
      expect([code, stderr]).toEqual([0, ''])
      expect(stdout).toMatch(new RegExp(`^(ottla )?${name}: `))
    },
  )

  it.each<readonly [string, number, RegExp]>([
    ['version', 0, /^\d+\.\d+\.\d+\n$/],
    ['config --help', 0, /^ottla config: .*ottla config get/s],
    ['config', 2, /^ottla config: /],
    ['cluster info --help', 0, /^ottla cluster info: .*--brokers/s],
    ['kafka-topic', 2, /^ottla: unknown command "kafka-topic"; did you mean kafka-topics\?\n$/],
    ['help srve', 1, /^ottla: no command or page has "srve"; did you mean serve\?\n$/],
    ['help recovery', 0, /^# Recovery\n/],
    ['help --search recovery', 0, /^ {2}ottla help recovery$/m],
    ['help --search', 1, /^ottla: --search needs a value\n$/],
    ['help --joinable', 0, /^ {2}ottla help operating\/cluster#from-one-node-to-three$/m],
    ['help kafka-python', 0, /^ {2}ottla help /m],
    ['topci', 1, /^ottla: unknown command "topci"; did you mean topic\?\n$/],
  ])('ottla %s exits with %i', async (line, expectedCode, text) => {
    const { code, stdout, stderr } = await ottla(line)
    expect(stdout + stderr).toMatch(text)
    expect(code).toBe(expectedCode)
  })

  it('keeps the broker and the client commands in separate bundles', () => {
    const bundlesWith = (text: string) =>
      ['ottla.js', 'tools.js'].filter((name) =>
        readFileSync(built.replace(/main\.js$/, name), 'latin1').includes(text),
      )
    expect(bundlesWith('ReplicaManager')).toEqual(['ottla.js'])
    expect(bundlesWith('loadKafkaTool')).toEqual(['tools.js'])
    expect(bundlesWith('loadNoun')).toEqual(['tools.js'])
  })
})
