import type { Logger } from '../../../../env/env.ts'
import { noticeOf, ottla } from '../../../notices/notice.ts'
import type { WarningFields } from '../../plugins/warning-fields.ts'
import { startOver } from '../notices.ts'
import type { Reporter } from './reporter.ts'

/** Returns the logger of converters and transforms, whose warnings and errors become notices. */
export function statusLogger(reporter: Reporter, name: string, type: 'source' | 'sink'): Logger {
  const logger = reporter.logger()
  const until = 'the connector is changed or restarted, and no record shows the cause again'
  const at = (level: 'warn' | 'error') => (fields: WarningFields, text: string) => {
    const { kind = 'advice', topic: subject = name, setting = 'KEY=VALUE' } = fields
    const update = ottla('connector', 'update', name, setting)
    const remedy = kind === 'advice' ? [] : [update, ...startOver(name, type)]
    logger[level](fields, text)
    reporter.add(noticeOf(kind, { subject, text, remedy, until }))
  }
  return { ...logger, warn: at('warn'), error: at('error') }
}
