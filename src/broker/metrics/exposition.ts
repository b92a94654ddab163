import type { Clock } from '../../env/env.ts'
import { TimeBudget } from '../../env/time-budget.ts'

/** One metric with all its series. */
export interface Family {
  readonly name: string
  readonly type: 'counter' | 'gauge' | 'histogram'
  /** One line. */
  readonly help: string
  readonly samples: Iterable<Sample>
}

export interface Sample {
  readonly value: number
  readonly labels?: Readonly<Record<string, string | number>>
  /** Appended to the name: `_bucket`, `_sum` or `_count` of a histogram. */
  readonly suffix?: string
}

export function gauge(name: string, help: string, samples: Iterable<Sample>): Family {
  return { name, type: 'gauge', help, samples }
}

export const CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8'

/**
 * Formats metrics in Prometheus' text format, version 0.0.4. Families without samples are omitted.
 * Clients are served in between, since thousands of partitions have a hundred thousand samples.
 */
export async function exposition(clock: Clock, families: readonly Family[]): Promise<string> {
  const budget = new TimeBudget(clock)
  let text = ''
  let lines: string[] = []
  for (const { name, type, help, samples } of families) {
    let isFirst = true
    for (const sample of samples) {
      if (isFirst) lines.push(`# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`)
      isFirst = false
      lines.push(line(name, sample))
      if (!budget.isOver()) continue
      // A hundred thousand small strings would be copied by every garbage collection until the end.
      text += lines.join('')
      lines = []
      await budget.pause()
    }
  }
  return text + lines.join('')
}

function line(name: string, { value, labels = {}, suffix = '' }: Sample): string {
  let pairs = ''
  for (const [label, text] of Object.entries(labels)) {
    const quoted = typeof text === 'number' ? text : escaped(text)
    pairs += `${pairs === '' ? '' : ','}${label}="${quoted}"`
  }
  const braces = pairs === '' ? '' : `{${pairs}}`
  return `${name}${suffix}${braces} ${value === Number.POSITIVE_INFINITY ? '+Inf' : value}\n`
}

function escaped(text: string): string {
  return text.replace(/[\\"\n]/g, (character) => (character === '\n' ? '\\n' : `\\${character}`))
}
