import { type ClientMetrics, type otlpWire, toNumber } from '#protocol'

/** One value pushed by a client, named according to Prometheus' rules. */
export interface PushedSeries {
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
  readonly isCounter: boolean
  /** True if the value counts from the previous push, false if from the start of the client. */
  readonly isDelta: boolean
  readonly value: number
}

type Attributes = readonly otlpWire.otlp.KeyValue.$Shape[] | null | undefined

const DELTA = 1

/** Yields all gauges and sums; clients push no other types. */
export function* pushedSeries(data: ClientMetrics): Generator<PushedSeries, undefined> {
  for (const { resource, scopeMetrics } of data.resourceMetrics ?? []) {
    const common = labelsOf(resource?.attributes)
    for (const { metrics } of scopeMetrics ?? []) {
      for (const { name, gauge, sum } of metrics ?? []) {
        const facts = {
          name: familyName(name ?? ''),
          isCounter: sum?.isMonotonic === true,
          isDelta: sum?.aggregationTemporality === DELTA,
        }
        for (const { attributes, asDouble, asInt } of (sum ?? gauge)?.dataPoints ?? []) {
          const labels = { ...common, ...labelsOf(attributes) }
          yield { ...facts, labels, value: asDouble ?? toNumber(asInt ?? 0) }
        }
      }
    }
  }
}

/** Returns the Prometheus name of a metric, with a prefix that the broker's own metrics lack. */
function familyName(name: string): string {
  return `kafka_client_${name.replace(/^org\.apache\.kafka\./, '').replace(/\W/g, '_')}`
}

function labelsOf(attributes: Attributes): Record<string, string> {
  const entries = (attributes ?? []).map(({ key, value }) => {
    const { stringValue, boolValue, intValue, doubleValue } = value ?? {}
    const text = stringValue ?? boolValue ?? doubleValue ?? toNumber(intValue ?? 0)
    return [labelName(key ?? ''), String(text)]
  })
  return Object.fromEntries(entries)
}

/** Returns a valid Prometheus label name. Those that start with two underscores are reserved. */
function labelName(key: string): string {
  const name = key.replace(/\W/g, '_').replace(/^_+/, '')
  return /^[a-z]/i.test(name) ? name : `_${name}`
}
