import type { Logger } from '../../../../env/env.ts'
import { noticeOf } from '../../../notices/notice.ts'
import type { WarningFields } from '../../plugins/warning-fields.ts'
import { choicesForRecords } from '../notices.ts'
import type { Reporter } from './reporter.ts'

/** Returns the logger of converters and transforms, whose warnings and errors become notices. */
export function statusLogger(reporter: Reporter, name: string, type: 'source' | 'sink'): Logger {
  const logger = reporter.logger()
  const until = 'the connector is changed or restarted, and no record shows the cause again'
  const at = (level: 'warn' | 'error') => (fields: WarningFields, text: string) => {
    const { kind = 'advice', topic: subject = name } = fields
    const choices = kind === 'advice' ? [] : choicesForRecords(type)
    logger[level](fields, text)
    reporter.add(noticeOf(kind, { subject, text, choices, until }))
  }
  return { ...logger, warn: at('warn'), error: at('error') }
}
