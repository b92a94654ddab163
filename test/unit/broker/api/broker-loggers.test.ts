import { describe, expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { alterLoggers, describeLoggers } from '../../../../src/broker/api/broker-loggers.ts'
import { quietLogger } from '../../../../src/env/quiet-logger.ts'

const [SET, DELETE, APPEND] = [0, 1, 2]

/** Returns the modules of broker 1 with the loggers `root` and `group`. */
function brokerContext() {
  const levels = new Map([
    ['root', 'info'],
    ['group', 'info'],
  ])
  return {
    brokerId: 1,
    logger: quietLogger,
    logLevels: {
      current: () => levels,
      set: (logger: string, level: string) => void levels.set(logger, level),
      unset: (logger: string) => void levels.set(logger, levels.get('root') ?? ''),
    },
  }
}

const change = (name: string, value: string | null, configOperation = SET) => ({
  name,
  value,
  configOperation,
})

describe('the loggers of a broker', () => {
  it('can be set and deleted, unless the request only validates', () => {
    const broker = brokerContext()
    const shown = () => describeLoggers(broker).map(({ name, value }) => `${name}=${value}`)
    const alter = (configs: ReturnType<typeof change>[], validateOnly = false) =>
      alterLoggers(broker, { resourceName: '1', configs }, validateOnly)
    alter([change('group', 'TRACE')], true)
    expect(shown()).toEqual(['root=INFO', 'group=INFO'])
    alter([change('group', 'TRACE'), change('root', 'ERROR')])
    expect(shown()).toEqual(['root=ERROR', 'group=TRACE'])
    alter([change('group', null, DELETE)])
    expect(shown()).toEqual(['root=ERROR', 'group=ERROR'])
  })

  it('log each change before it can silence the log', () => {
    const broker = brokerContext()
    const seen: unknown[] = []
    const logger = {
      ...quietLogger,
      warn: (fields: object) => seen.push([fields, broker.logLevels.current().get('root')]),
    }
    const configs = [change('root', 'FATAL')]
    alterLoggers({ ...broker, logger }, { resourceName: '1', configs }, false)
    expect(seen).toEqual([[{ logger: 'root', level: 'FATAL' }, 'info']])
  })

  it.each([
    ['an unknown logger', '1', [change('kafka.server', 'INFO')], ErrorCode.INVALID_CONFIG],
    ['an unknown level', '1', [change('group', 'LOUD')], ErrorCode.INVALID_CONFIG],
    ['a level in lower case', '1', [change('group', 'info')], ErrorCode.INVALID_CONFIG],
    ['a missing level', '1', [change('group', null)], ErrorCode.INVALID_REQUEST],
    ['deleting the root', '1', [change('root', null, DELETE)], ErrorCode.INVALID_REQUEST],
    ['appending', '1', [change('group', 'INFO', APPEND)], ErrorCode.INVALID_REQUEST],
    ['another broker', '2', [change('group', 'INFO')], ErrorCode.INVALID_REQUEST],
    [
      'the same logger twice',
      '1',
      [change('group', 'INFO'), change('group', 'WARN')],
      ErrorCode.INVALID_REQUEST,
    ],
  ])(
    'refuse %s with the error of Kafka, and remain as they are',
    (_, resourceName, wrong, code) => {
      const broker = brokerContext()
      const configs = [change('root', 'DEBUG'), ...wrong]
      const alter = () => alterLoggers(broker, { resourceName, configs }, false)
      expect(alter).toThrow(expect.objectContaining({ code }))
      expect(broker.logLevels.current().get('root')).toBe('info')
    },
  )
})
