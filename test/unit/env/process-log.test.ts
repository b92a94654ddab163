import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { ProcessLog } from '../../../src/env/node/terminal/logger.ts'
import { prettyLine } from '../../../src/env/node/terminal/pretty-line.ts'

let directory: string
let path: string
let descriptor: number

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'ottla-log-'))
  path = join(directory, 'log')
  descriptor = openSync(path, 'a')
})

afterEach(() => {
  closeSync(descriptor)
  rmSync(directory, { recursive: true })
})

function createLog(format: 'json' | 'pretty', level = 'info'): ProcessLog {
  return new ProcessLog({ level, format, hasColour: false, fileDescriptor: descriptor })
}

function lines(): string[] {
  return readFileSync(path, 'utf8').split('\n').slice(0, -1)
}

describe('the log of the process', () => {
  it('escapes in JSON what a terminal would obey', async () => {
    const log = createLog('json')
    log.logger.warn({ groupId: '\u009b2J\u202e' }, 'odd')
    await log.drain(10_000)
    expect(lines()[0]).toContain('"groupId":"\\u009b2J\\u202e"')
  })

  it('is JSON with level, time and fields, without pid and host', async () => {
    const log = createLog('json')
    log.logger.child({ room: 'log' }).warn({ waitMs: 5 }, 'disk is slow')
    await log.drain(10_000)
    const line = JSON.parse(lines()[0] ?? '')
    expect(line).toEqual({
      level: 'warn',
      time: expect.stringMatching(/^\d{4}-\d\d-\d\dT/),
      room: 'log',
      waitMs: 5,
      msg: 'disk is slow',
    })
  })

  it('keeps the order of lines and of text between them at any rate', async () => {
    const log = createLog('json')
    const expected: string[] = []
    for (let i = 0; i < 5_000; i++) {
      if (i % 100 === 0) log.print(`text ${i}\n`)
      else log.logger.info({}, `line ${i}`)
      expected.push(i % 100 === 0 ? `text ${i}` : `line ${i}`)
    }
    await log.drain(10_000)
    const seen = lines().map((line) => (line.startsWith('{') ? JSON.parse(line).msg : line))
    expect(seen).toEqual(expected)
  })

  it('has written everything when flush returns', () => {
    const log = createLog('json')
    for (let i = 0; i < 100; i++) log.logger.info({}, `line ${i}`)
    // Another thread writes the first line at some time.
    while (lines().length === 0);
    log.flush()
    expect(lines().map((line) => JSON.parse(line).msg)).toEqual(
      Array.from({ length: 100 }, (_, i) => `line ${i}`),
    )
  })

  it('drops lines instead of queuing more than 4 MiB, and reports their number', async () => {
    const log = createLog('json')
    const big = 'x'.repeat(1024 * 1024)
    for (let i = 0; i < 10; i++) log.print(`${big}\n`)
    await log.drain(10_000)
    const kept = lines().filter((line) => line === big).length
    expect(kept).toBeLessThan(10)
    expect(lines()).toContain(`${10 - kept} log lines were dropped here`)
  })

  it('writes nothing below its level', async () => {
    const log = createLog('json', 'warn')
    log.logger.info({}, 'quiet')
    log.logger.error({}, 'loud')
    expect(log.logger.isLevelEnabled('info')).toBe(false)
    await log.drain(10_000)
    expect(lines().map((line) => JSON.parse(line).msg)).toEqual(['loud'])
  })

  it('changes the level of one logger, which overrides that of the root', () => {
    const { logger, levels } = createLog('json', 'warn')
    const [group, server] = [logger.child({ room: 'group' }), logger.child({ room: 'server' })]
    const enabled = () => [logger, group, server].map((each) => each.isLevelEnabled('info'))
    levels.set('group', 'debug')
    expect(enabled()).toEqual([false, true, false])
    expect(logger.child({ room: 'group' }).isLevelEnabled('debug')).toBe(true)
    levels.set('root', 'info')
    levels.set('server', 'error')
    expect(enabled()).toEqual([true, true, false])
    expect([...levels.current()]).toEqual([
      ['root', 'info'],
      ['group', 'debug'],
      ['server', 'error'],
    ])
    levels.unset('server')
    levels.unset('group')
    levels.set('root', 'error')
    expect(enabled()).toEqual([false, false, false])
  })

  it('cannot turn off the audit log while it runs', () => {
    const { logger, levels } = createLog('json')
    const audit = logger.child({ name: 'audit' })
    levels.set('root', 'fatal')
    expect(audit.isLevelEnabled('info')).toBe(true)
    expect([...levels.current().keys()]).toEqual(['root'])
  })

  it('continues without a reader', async () => {
    const log = new ProcessLog({
      level: 'info',
      format: 'json',
      hasColour: false,
      fileDescriptor: openSync(path, 'r'),
    })
    log.logger.info({}, 'cannot be written')
    await log.drain(10_000)
    log.logger.info({}, 'nor this')
    log.flush()
    expect(lines()).toEqual([])
  })
})

describe('prettyLine', () => {
  const time = '2026-11-21T10:20:30.456Z'

  it('prints time, level, message and fields', () => {
    const json = JSON.stringify({
      level: 'info',
      time,
      room: 'log',
      bytes: 5,
      list: [1, 'a'],
      msg: 'rolled',
    })
    expect(prettyLine(json, false)).toMatch(
      /^\d\d:\d\d:30\.456 info {2}rolled logger=log bytes=5 list=\[1,"a"\]\n$/,
    )
  })

  it('colours by level', () => {
    const json = JSON.stringify({ level: 'error', time, msg: 'x' })
    expect(prettyLine(json, true)).toContain('\u001b[31merror')
  })

  it('prints the stack of an error below the line', () => {
    const json = JSON.stringify({
      level: 'error',
      time,
      err: { stack: 'Error: x\n    at y' },
      msg: 'failed',
    })
    expect(prettyLine(json, false)).toMatch(/failed\n {4}Error: x\n {4}at y\n$/)
  })

  it('escapes control characters that affect a terminal', () => {
    const nasty = '\u001b[2J\u009b31m\u202e\nfake line'
    const json = JSON.stringify({
      level: 'info',
      time,
      clientId: nasty,
      err: { stack: nasty },
      msg: nasty,
    })
    const text = prettyLine(json, false)
    expect(text).not.toContain('\u001b')
    expect(text).not.toContain('\u009b')
    expect(text).not.toContain('\u202e')
    expect(text.split('\n').filter((line) => line.startsWith('fake'))).toEqual([])
  })
})
