import type { Clock } from '../../env/env.ts'
import { TimeBudget } from '../../env/time-budget.ts'

/** One metric with all its series. */
export interface Family {
  readonly name: string
  readonly type: 'counter' | 'gauge' | 'histogram'
  /** The description of the metric, which must be a single line. */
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

export function counter(name: string, help: string, samples: Iterable<Sample>): Family {
  return { name, type: 'counter', help, samples }
}

export const CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8'

const CHUNK_CHARS = 64 * 1024

/**
 * Formats metrics in Prometheus' text format, version 0.0.4, a chunk at a time. Families without
 * samples are omitted. Clients are served in between, since there may be millions of samples.
 */
export async function* exposition(
  clock: Clock,
  families: readonly Family[],
): AsyncGenerator<string> {
  const budget = new TimeBudget(clock)
  let text = ''
  for (const { name, type, help, samples } of families) {
    let isFirst = true
    for (const sample of samples) {
      if (isFirst) text += `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`
      isFirst = false
      text += line(name, sample)
      if (text.length >= CHUNK_CHARS) {
        yield text
        text = ''
      }
      if (budget.isOver()) await budget.pause()
    }
  }
  if (text !== '') yield text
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
