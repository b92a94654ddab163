import { describe, expect, it } from 'vitest'
import { ForeignDirectory } from '../../../src/broker/log/directories/meta-properties.ts'
import { MetadataLogError } from '../../../src/broker/quorum/metadata-log-error.ts'
import { ListenerError } from '../../../src/broker/server/server-options.ts'
import { banner } from '../../../src/cli/banner.ts'
import { columns } from '../../../src/cli/columns.ts'
import { COMMANDS, findCommand } from '../../../src/cli/command-table.ts'
import { loadBrokerCommand } from '../../../src/cli/commands/dispatch.ts'
import { configKeys } from '../../../src/cli/config-keys.ts'
import { explain } from '../../../src/cli/failure.ts'
import { helpPage } from '../../../src/cli/help.ts'
import { serveOptions } from '../../../src/cli/options.ts'
import { overview } from '../../../src/cli/overview.ts'
import { type Style, styleFor, wantsColour } from '../../../src/cli/style.ts'
import { UsageError } from '../../../src/cli/usage-error.ts'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { ConfigError } from '../../../src/config/config-error.ts'
import { DirectoryInUse, DiskError, type Logger, NetworkError } from '../../../src/env/env.ts'
import { StartProgress } from '../../../src/launch/start-progress.ts'

const plain = styleFor(false)

async function helpOn(name: string, style: Style): Promise<string> {
  const { row } = findCommand(name.split(' '))
  const { help } = await loadBrokerCommand(row)
  return help === undefined
    ? overview(style, '1.2.3')
    : helpPage(style, `ottla ${name}`, row.summary, help)
}

describe('help', () => {
  it('lists and describes every option of serve', async () => {
    const text = (await helpOn('serve', plain)).replace(/\s+/g, ' ')
    for (const [name, { doc }] of Object.entries(serveOptions)) {
      expect(text).toContain(`--${name}`)
      expect(text).toContain(doc)
    }
  })

  it('names every command', () => {
    const words = overview(plain, '1.2.3').replaceAll(/[\s,]+/g, ' ')
    expect(COMMANDS.filter(({ name }) => !words.includes(` ${name} `))).toEqual([])
  })

  it.each(COMMANDS.filter(({ program }) => program === 'broker').map(({ name }) => name))(
    'on %s fits a terminal of 80 columns',
    async (name) => {
      const text = await helpOn(name, styleFor(false, 80))
      expect(text.endsWith('\n')).toBe(true)
      expect(text.split('\n').filter((line) => line.length > 80)).toEqual([])
    },
  )

  it('explains the configuration keys that contain a pattern', () => {
    const text = configKeys(plain, 'retention.ms')
    expect(text).toContain('log.retention.ms (long; >= -1; default as log.retention.minutes')
    expect(text).toContain('\n  retention.ms (long; >= -1; default 604800000; dynamic)')
    expect(text).not.toContain('num.partitions')
    expect(configKeys(plain, 'xyz')).toBe('no key contains "xyz"\n')
  })
})

describe('columns', () => {
  it('wrap the second column, and move it below a first column that is too long', () => {
    const rows = [
      ['-a', 'a text that is longer than the sixty characters which there are'],
      ['--a-very-long-option-with-a-value=VALUE', 'below'],
      ['', ''],
      ['alone', ''],
    ] as const
    expect(columns(styleFor(false, 60), rows).split('\n')).toEqual([
      '  -a  a text that is longer than the sixty characters which',
      '      there are',
      '  --a-very-long-option-with-a-value=VALUE',
      '      below',
      '',
      '  alone',
    ])
  })
})

describe('the banner', () => {
  const facts = {
    version: '1.2.3',
    clients: [{ address: '127.0.0.1:9092', who: 'anybody on this machine' }],
    dataDirs: ['/var/lib/ottla'],
    startMs: 63.4,
  }

  it('shows where to connect, where the data is, and what an acknowledgement means', () => {
    expect(banner(plain, new BrokerConfig(), facts)).toBe(
      [
        '',
        '  Ottla 1.2.3',
        '  clients  127.0.0.1:9092  for anybody on this machine',
        '  data     /var/lib/ottla',
        '  flush    sync: acknowledged records are on disk',
        '  ready    after 63 ms',
        '',
        '',
      ].join('\n'),
    )
  })

  it('says who may use each port', () => {
    const config = BrokerConfig.of({ listeners: 'SASL_PLAINTEXT://:9092' })
    const services = { registry: 'http://a:1', http: 'http://a:2' }
    const text = banner(plain, config, { ...facts, metrics: 'http://a:3', services })
    expect(text).toContain('metrics  http://a:3  for anybody who reaches it\n')
    expect(text).toContain('registry http://a:1  for users\n')
    expect(text).toContain('http     http://a:2  for users\n')
  })

  it('warns that data in memory will be lost', () => {
    const text = banner(plain, BrokerConfig.of({ 'ottla.storage': 'memory' }), facts)
    expect(text).toContain('in memory, lost when the broker stops')
    expect(text).not.toContain('/var/lib')
    expect(text).not.toContain('flush')
  })
})

describe('colour', () => {
  it.each([
    [true, {}, true],
    [false, {}, false],
    [true, { NO_COLOR: '1' }, false],
    [true, { NO_COLOR: '' }, true],
    [true, { TERM: 'dumb' }, false],
    [false, { FORCE_COLOR: '1' }, true],
    [true, { FORCE_COLOR: '0' }, false],
    [true, { NO_COLOR: '1', FORCE_COLOR: '1' }, false],
  ])('on a terminal %s with %j: %s', (isTerminal, variables, expected) => {
    expect(wantsColour(isTerminal, variables)).toBe(expected)
  })

  it('does not change the text if it is disabled', () => {
    expect(plain.bold('a')).toBe('a')
    expect(styleFor(true).bold('a')).toBe('\u001b[1ma\u001b[22m')
  })
})

describe('explain', () => {
  it.each([
    [new UsageError('unknown option --x'), 'unknown option --x'],
    [new ConfigError('a', 'b', 'is wrong', 'file line 1'), 'file line 1: a=b is wrong'],
    [new ListenerError('listener A uses SSL'), 'listener A uses SSL'],
    [new MetadataLogError('of another cluster'), 'of another cluster'],
    [
      new ForeignDirectory('/d', 'belongs to cluster a, not to b'),
      '/d belongs to cluster a, not to b',
    ],
    [new DirectoryInUse('/d', 'process 7'), 'the directory /d is in use by process 7'],
    [new DiskError('EACCES', '/d', 'open'), 'cannot use /d: permission denied'],
    [new DiskError('ENOSPC', '/d', 'write'), 'cannot use /d: no space left on the device'],
    [new DiskError('EWEIRD', '/d', 'write'), 'write failed with EWEIRD on /d'],
    [
      new NetworkError('EADDRINUSE', 'cannot listen on :1: the port is in use'),
      'cannot listen on :1: the port is in use; choose another one with --port or --set listeners=…',
    ],
    [
      new NetworkError('EADDRINUSE', 'cannot serve HTTP on :1: the port is in use'),
      'cannot serve HTTP on :1: the port is in use',
    ],
    [
      new NetworkError('EACCES', 'cannot listen on :1: permission denied'),
      'cannot listen on :1: permission denied',
    ],
    [new TypeError('x is not a function'), undefined],
  ])('%s', (error, expected) => {
    expect(explain(error)).toBe(expected)
  })
})

describe('the progress of a start', () => {
  it('is not logged in the first second, and then every five seconds', () => {
    let nowMs = 0
    const lines: [number, object][] = []
    const logger: Pick<Logger, 'info'> = { info: (fields) => lines.push([nowMs, fields]) }
    const progress = new StartProgress({ monotonicMs: () => nowMs }, logger)
    for (nowMs = 0; nowMs < 12_000; nowMs += 100) {
      progress.report('logs', nowMs / 100, 120, nowMs < 6_000 ? 0 : nowMs * 1024 * 1024)
    }
    expect(lines).toEqual([
      [1_000, { step: 'logs', done: 10, total: 120 }],
      [6_000, { step: 'logs', done: 60, total: 120, checkedMiB: 6_000 }],
      [11_000, { step: 'logs', done: 110, total: 120, checkedMiB: 11_000 }],
    ])
  })
})
