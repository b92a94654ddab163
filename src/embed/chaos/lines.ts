import { escapeControls } from '../../base/escape-controls.ts'
import { countWithNoun } from '../../base/plural.ts'
import { timeOfDay } from '../../env/node/date-at.ts'
import { patternOf } from '../check/names.ts'
import type { ChaosDelivery, ChaosReport, ChaosSubject } from '../contract/chaos-report.ts'
import { latestOfEachKind } from './chaos-facts.ts'

/** The most events of one kind that are printed. */
const PRINTED_OF_KIND = 3
/** The most lines about groups and topics, in a summary and in the whole report. */
const SUMMARY_LINES = 10
const REPORT_LINES = 200

/** Returns what a run that has passed says about itself. */
export function summaryLines(report: ChaosReport): string[] {
  const lines = [
    headline(report),
    ...deliveryLines(merged(report.deliveries), SUMMARY_LINES),
    ...limitLines(report),
  ]
  return lines.map(escapeControls)
}

/** Returns the lines that tell the developer of a failed program what chaos has done to it. */
export function chaosLines(report: ChaosReport): string[] {
  const distinct = [...new Map(report.events.map((event) => [event.text, event])).values()]
  const latest = latestOfEachKind(
    distinct.sort((one, other) => one.atMs - other.atMs),
    PRINTED_OF_KIND,
  )
  const lines = [
    headline(report),
    ...atMost(REPORT_LINES, report.subjects.map(subjectLine)),
    ...(latest.length === 0 ? [] : ['  The latest events:']),
    ...latest.map(
      ({ time, kind, clientId, text }) =>
        `    ${timeOfDay(time)}  ${kind}: ${text} (client ${JSON.stringify(clientId)})`,
    ),
    ...deliveryLines(report.deliveries, REPORT_LINES),
    ...limitLines(report),
    ...report.notes.map((note) => `  note: ${note}`),
  ]
  return lines.map(escapeControls)
}

/** Returns why chaos has done less than it was asked to, or nothing. */
export function warningLines({ warnings }: ChaosReport): string[] {
  return warnings.map((text) => escapeControls(`chaos: ${text}`))
}

function headline({ seed, counts }: ChaosReport): string {
  return `chaos with --seed ${seed}${Object.keys(counts).length === 0 ? ' has disturbed nothing' : `: ${listed(counts)}`}`
}

function listed(counts: ChaosReport['counts']): string {
  return Object.entries(counts)
    .map(([kind, count]) => `${count} ${kind}`)
    .join(', ')
}

function subjectLine({ group, topic, counts, firstTime, lastTime }: ChaosSubject): string {
  const name = group ?? topic
  const subject =
    name === undefined
      ? 'transactions'
      : `${group === undefined ? 'topic' : 'group'} ${JSON.stringify(name)}`
  const times = [...new Set([firstTime, lastTime].map(timeOfDay))].join(' to ')
  return `  ${subject}, ${times}: ${listed(counts)}`
}

/** Adds up the deliveries whose names differ only in a random part. */
function merged(deliveries: readonly ChaosDelivery[]): ChaosDelivery[] {
  const equal = Map.groupBy(
    deliveries,
    ({ group, topic }) => `${patternOf(topic)} ${patternOf(group)}`,
  )
  return [...equal.values()].map((all) =>
    all.reduce((sum, { group, topic, records, repeated }) => ({
      group: group === sum.group ? group : patternOf(group),
      topic: topic === sum.topic ? topic : patternOf(topic),
      records: sum.records + records,
      repeated: sum.repeated + repeated,
    })),
  )
}

function deliveryLines(deliveries: readonly ChaosDelivery[], limit: number): string[] {
  const isWhole = ({ records, repeated }: ChaosDelivery) => Number(repeated >= records)
  const lines = deliveries
    .toSorted((one, other) => isWhole(one) - isWhole(other))
    .map(
      ({ group, topic, records, repeated }) =>
        `  group ${JSON.stringify(group)} got ${repeated} of ${countWithNoun(records, 'record')} of ${JSON.stringify(topic)} twice`,
    )
  return atMost(limit, lines)
}

function limitLines({ spared, untested, warnings }: ChaosReport): string[] {
  return [
    ...spared.map((text) => `  spared: ${text}`),
    ...untested.map((text) => `  not tested: ${text}`),
    ...warnings.map((text) => `  warning: ${text}`),
  ]
}

function atMost(limit: number, lines: readonly string[]): string[] {
  const more = lines.length - limit
  return more > 1 ? [...lines.slice(0, limit), `  and ${more} more`] : [...lines]
}
