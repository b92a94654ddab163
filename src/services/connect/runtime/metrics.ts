import { isObject, type JsonObject } from '../../../base/json/json.ts'
import { noticesMetric } from '../../notices/metric.ts'
import type { Metric } from '../../service.ts'
import { type ConnectorDescription, warningsIn } from './description.ts'
import { STATES } from './states.ts'

type Sample = readonly [value: number | null, labels?: Readonly<Record<string, string>>]

interface Row extends Omit<Metric, 'samples'> {
  of(connector: ConnectorDescription): readonly Sample[]
}

/** Limits the samples of `ottla_connector_progress` for one connector. */
const MAX_FIGURES = 50

const STATE: Row = {
  name: 'ottla_connector_state',
  type: 'gauge',
  help: '1 for the state of the task of a connector, and 0 for the others.',
  of: (each) => STATES.map((state) => [Number(state === each.state), { state }]),
}

const ROWS: readonly Row[] = [
  STATE,
  {
    name: 'ottla_connector_held_up',
    type: 'gauge',
    help: '1 while a running connector waits for something, such as a topic or a schema registry.',
    of: ({ state, progress }) => (state === 'RUNNING' ? [[Number(progress.waiting !== null)]] : []),
  },
  {
    name: 'ottla_connector_warnings',
    type: 'gauge',
    help: 'Warnings in the status of a running connector, such as that its copy is not whole.',
    of: ({ state, progress }) => (state === 'RUNNING' ? [[warningsIn(progress.task).length]] : []),
  },
  {
    name: 'ottla_connector_read_records_total',
    type: 'counter',
    help: 'Records that a connector has read, from its source or from its topics.',
    of: ({ progress }) => [[progress.counts.read]],
  },
  {
    name: 'ottla_connector_written_records_total',
    type: 'counter',
    help: 'Records that a source has committed, or that a sink has stored in its target.',
    of: ({ progress }) => [[progress.counts.written]],
  },
  {
    name: 'ottla_connector_bytes_total',
    type: 'counter',
    help: 'Bytes of the keys and values that a connector has written to topics or read from them.',
    of: ({ progress }) => [[progress.counts.bytes]],
  },
  {
    name: 'ottla_connector_errors_total',
    type: 'counter',
    help: 'Bad records that a connector has tolerated.',
    of: ({ progress }) => [[progress.counts.errors]],
  },
  {
    name: 'ottla_connector_dead_letters_total',
    type: 'counter',
    help: 'Those of them that it has written to its dead-letter topic.',
    of: ({ progress }) => [[progress.counts.deadLetters]],
  },
  {
    name: 'ottla_connector_restarts_total',
    type: 'counter',
    help: 'How often a connector was started again after an error that may pass.',
    of: ({ restarts }) => [[restarts]],
  },
  {
    name: 'ottla_connector_lag_records',
    type: 'gauge',
    help: 'Offsets in the topics of a sink that are not in its target yet.',
    of: ({ progress }) => [[progress.lag]],
  },
  {
    name: 'ottla_connector_progress',
    type: 'gauge',
    help: 'The figures that a kind of connector reports, such as the rows of a snapshot.',
    of: ({ progress }) => figuresIn(progress.task, '').slice(0, MAX_FIGURES),
  },
]

/** Every node reports the unassigned connectors, so they have no figure that a sum would repeat. */
export function metricsOf(
  own: readonly ConnectorDescription[],
  unassigned: readonly ConnectorDescription[],
): Metric[] {
  const figures = ROWS.map(({ of, ...metric }) => ({
    ...metric,
    samples: (of === STATE.of ? [...own, ...unassigned] : own).flatMap((each) =>
      of(each).flatMap(([value, labels]) =>
        value === null ? [] : [{ value, labels: { connector: each.name, ...labels } }],
      ),
    ),
  }))
  return [...figures, noticesMetric('connector', [...own, ...unassigned])]
}

function figuresIn(json: JsonObject, prefix: string): Sample[] {
  return Object.entries(json).flatMap(([name, value]): Sample[] => {
    if (isObject(value)) return figuresIn(value, `${prefix}${name}.`)
    return typeof value === 'number' ? [[value, { figure: prefix + name }]] : []
  })
}
