import type { Durations } from './aged-rows.ts'
import type { CrowdFigures } from './crowd-rows.ts'
import { COMPARISONS, type Footprint, type Start } from './kafka-results.ts'
import { allRows } from './kafka-rows.ts'
import { median } from './measuring.ts'
import type { Sent } from './order-clients.ts'
import { spreadOf, spreadText } from './spread.ts'

/** Shorter turns are trials. */
export const FULL_SECONDS = 10
/** A JVM is warm when its compilers use no more than this share of its processor time in a turn. */
export const WARM_JIT_SHARE = 0.1

/** The figures of the load that runs beside that of a row. */
export interface Beside extends Pick<Sent, 'p99Ms' | 'bytes' | 'cpuSeconds'> {
  readonly rate: number
  /** What the broker has read from the disk for a cold consumer, by the kernel's count. */
  readonly diskBytes?: number
}

export interface Figures extends Sent {
  readonly rate: number
  /** The rate that the disk allows with the same requests; measured after turns of `sync`. */
  readonly limit?: number | undefined
  readonly cpuSecondsPerGB: number
  readonly brokerCores: number
  readonly clientCores: number
  /** The resident memory of the largest node at the end of the turn. */
  readonly megabytes: number
  /** The share of the broker's processor time that a JVM spent on compiling; 0 for Node. */
  readonly jitShare: number
  /**
   * The shares of the partitions in which a segment has rolled, and in which one was deleted. A
   * topic that keeps its records has neither.
   */
  readonly rolled?: number
  readonly deleted?: number
  readonly beside?: Beside | undefined
  /** The p99 of a program that stores a page for each live record, during the same turn. */
  readonly controlP99Ms?: number | undefined
}

/** One load on one contender, and a line in the file of results. */
export interface Turn {
  /** The time at which the command started. */
  readonly run: string
  readonly commit: string
  readonly isTrial: boolean
  readonly round: number
  readonly row: string
  readonly contender: string
  readonly figures?: Figures
  readonly start?: Start
  readonly durations?: Durations
  readonly crowd?: CrowdFigures
  readonly failure?: string
}

type Pair<T> = readonly [T, T]
/** Picks the figures of a line of the table. */
type Columns = (figures: Figures) => number[]

const ofProducer: Columns = ({ rate, p99Ms, cpuSecondsPerGB }) => [rate, p99Ms, cpuSecondsPerGB]
const ofBeside: Columns = ({ beside }) => [beside!.rate, beside!.p99Ms]

const TITLES: Readonly<Record<string, string>> = { kafka: 'Kafka', flushed: 'flushed Kafka' }

const titleOf = (contender: string) => TITLES[contender] ?? `\`${contender}\``
const digits = (value: number) => value.toLocaleString('en', { maximumSignificantDigits: 3 })
const distinct = <T>(values: readonly T[]) => [...new Set(values)]
export const percent = (share: number) => `${Math.round(100 * share)} %`

function whyVoid({ jitShare, rolled = 1, deleted = 1, beside }: Figures): string | undefined {
  if (jitShare > WARM_JIT_SHARE) return 'Kafka was not warm'
  if (beside?.diskBytes !== undefined && beside.diskBytes < beside.bytes)
    return 'the cache was not cold'
  if (!(rolled >= 0.5)) return 'too few segments rolled'
  return deleted >= 0.5 ? undefined : 'retention deleted too little'
}

const isClientBound = ({ clientCores, brokerCores }: Figures) =>
  clientCores >= Math.max(0.9, 2 * brokerCores)

/** Describes a turn in one line. */
export function summary(figures: Figures): string {
  const { brokerCores, clientCores, jitShare, rolled, deleted = 0, beside, limit } = figures
  const [rate, p99, cpu] = ofProducer(figures).map(digits)
  const reason = whyVoid(figures)
  const parts = [
    `${rate}/s, p50 ${digits(figures.p50Ms)} ms, p99 ${p99} ms, ${cpu} CPU s/GB`,
    `cores: broker ${brokerCores.toFixed(2)}, clients ${clientCores.toFixed(2)}`,
    rolled !== undefined && `rolled ${percent(rolled)}, deleted ${percent(deleted)}`,
    figures.controlP99Ms && `the device's p99 ${digits(figures.controlP99Ms)} ms`,
    limit && `the disk allows ${digits(limit)}/s`,
    jitShare > 0 && `compilers ${percent(jitShare)}`,
    beside && `beside it ${digits(beside.rate)}/s`,
    beside?.diskBytes !== undefined && `${percent(beside.diskBytes / beside.bytes)} from disk`,
    reason && `void: ${reason}`,
  ]
  return parts.filter(Boolean).join('; ')
}

/** Returns the comparisons with Kafka, and that of each contender with its variants. */
function comparisonsOf(names: readonly string[]): Pair<string>[] {
  const ofKind = (kind: string) => names.filter((name) => name.split(' ')[0] === kind)
  const ofVariants = ['sync', 'os', 'small'].map((kind): Pair<string> => [kind, kind])
  return [...Object.values(COMPARISONS), ...ofVariants].flatMap(([ours, theirs]) => {
    const [own] = ofKind(ours).sort()
    if (own === undefined) return []
    return ofKind(theirs)
      .filter((other) => other !== own)
      .map((other): Pair<string> => [own, other])
  })
}

const medians = (lines: readonly number[][]) =>
  (lines[0] ?? []).map((_, column) => median(lines.map((line) => line[column]!)))

interface Compared {
  /** The columns of each round. */
  readonly ratios: number[][]
  /** The number of valid rounds. */
  readonly rounds: number
  readonly isClientBound: boolean
  /** Says why no round is valid. */
  readonly reason: string | undefined
}

/** Compares two contenders within each round. A repeated turn replaces the one before it. */
export function compare(turns: readonly Turn[], names: Pair<string>, columns: Columns): Compared {
  const roundOf = ({ run, round }: Turn) => `${run} ${round}`
  const pairs = distinct(turns.map(roundOf)).flatMap((round): Pair<Figures>[] => {
    const [own, other] = names.map(
      (name) =>
        turns.findLast((turn) => turn.contender === name && roundOf(turn) === round)?.figures,
    )
    return own && other ? [[own, other]] : []
  })
  const valid = pairs.filter((pair) => !pair.some(whyVoid))
  const shown = valid.length === 0 && turns[0]!.isTrial ? pairs : valid
  const ratios = shown.map(([own, other]) =>
    columns(own).map((value, at) => value / columns(other)[at]!),
  )
  return {
    ratios,
    rounds: valid.length,
    isClientBound: 2 * shown.filter(([own]) => isClientBound(own)).length > shown.length,
    reason: valid.length === 0 ? pairs.at(-1)?.map(whyVoid).find(Boolean) : undefined,
  }
}

function cellOf({ ratios, isClientBound, reason }: Compared): string {
  const texts = medians(ratios).map((ratio) => ratio.toFixed(2))
  if (isClientBound) texts[0] += '†'
  if (reason !== undefined) texts.push(`void: ${reason}`)
  return texts.join(', ')
}

/** A line of a table, with the turns of its row. */
export interface Line {
  readonly title: string
  readonly turns: readonly Turn[]
  readonly columns: Columns
}

const rowsIn = (turns: readonly Turn[]) =>
  allRows
    .map((row) => ({ ...row, turns: turns.filter((turn) => turn.row === row.name) }))
    .filter((row) => row.turns.length > 0)

export const pacedRowsOf = (turns: readonly Turn[]) => rowsIn(turns).filter((row) => row.isPaced)

/** Returns the lines of the loads in which the broker sets the rate. */
export function linesOf(all: readonly Turn[]): Line[] {
  return rowsIn(all).flatMap(({ title, turns, beside, isPaced }) => [
    ...(isPaced ? [] : [{ title, turns, columns: ofProducer }]),
    ...(beside ? [{ title: beside.title, turns, columns: ofBeside }] : []),
  ])
}

export const commitsOf = (turns: readonly Turn[]) =>
  distinct(turns.map(({ commit }) => commit)).join(', ')

/** Returns the figures of a contender that count. */
export function figuresOf(turns: readonly Turn[], name: string): Figures[] {
  return turns.flatMap(({ contender, figures, isTrial }) =>
    contender === name && figures && (isTrial || !whyVoid(figures)) ? [figures] : [],
  )
}

/** Returns the rate of each round as a share of what the disk allows. */
export function sharesOfLimit({ turns, columns }: Line, name: string): number[] {
  if (columns !== ofProducer) return []
  return figuresOf(turns, name).flatMap(({ rate, limit }) => (limit ? [rate / limit] : []))
}

/** Returns the start time and the memory of each contender whose start was measured. */
export function footprintsOf(turns: readonly Turn[]): Footprint[] {
  return distinct(turns.map(({ contender }) => contender)).flatMap((contender) => {
    const starts = turns.flatMap((turn) => (turn.contender === contender && turn.start) || [])
    if (starts.length === 0) return []
    const spread = (figure: keyof Start) => spreadOf(starts.map((one) => Math.round(one[figure])))
    const loaded = distinct(turns.map(({ round }) => round)).flatMap((round) => {
      const ofRound = turns.filter((turn) => turn.round === round)
      const all = figuresOf(ofRound, contender).map(({ megabytes }) => Math.round(megabytes))
      return all.length > 0 ? [Math.max(...all)] : []
    })
    return {
      contender,
      startMs: spread('startMs'),
      idleMegabytes: spread('idleMegabytes'),
      loadedMegabytes: loaded.length > 0 ? spreadOf(loaded) : undefined,
      rounds: starts.length,
    }
  })
}

function markdown(head: readonly string[], lines: readonly string[][]): string[] {
  const rule = head.map((_, column) => (column === 0 ? '---' : '---:'))
  return [...[head, rule, ...lines].map((cells) => `| ${cells.join(' | ')} |`), '']
}

/** Compares the contenders in each row in which the broker sets the rate. */
function ratioTable(turns: readonly Turn[], names: readonly string[]): string[] {
  const comparisons = comparisonsOf(names)
  const first = names.includes('sync') ? 'sync' : (comparisons[0] ?? names)[0]!
  const lines = linesOf(turns).map((line) => {
    const { title, turns: ofRow, columns } = line
    const own = figuresOf(ofRow, first)
    const [rate = '', p99 = '', cpu = ''] = medians(own.map(columns)).map(digits)
    const shares = sharesOfLimit(line, first)
    const ofLimit = shares.length > 0 ? median(shares).toFixed(2) : ''
    const compared = comparisons.map((pair) => compare(ofRow, pair, columns))
    const counts = compared.map(({ rounds }) => rounds)
    const rounds = distinct(counts).length > 1 ? counts.join('/') : `${counts[0] ?? own.length}`
    return [title, rate, p99, cpu, ofLimit, ...compared.map(cellOf), rounds]
  })
  const head = [
    turns[0]!.isTrial ? 'load (trial)' : 'load',
    ...[`${titleOf(first)}: records/s`, 'p99 ms', 'CPU s/GB', 'rate / limit'],
    ...comparisons.map((pair) => `${pair.map(titleOf).join(' / ')}: rate, p99, CPU`),
    'rounds',
  ]
  return lines.length === 0 ? [] : markdown(head, lines)
}

/** Gives the latencies of each contender in a row in which the client sets the rate. */
function latencyTable(title: string, ofRow: readonly Turn[], names: readonly string[]): string[] {
  const lines = names.flatMap((name) => {
    const own = figuresOf(ofRow, name)
    if (own.length === 0) return []
    const all = medians(own.map((one) => [one.p50Ms, one.p99Ms, one.p999Ms, one.brokerCores]))
    const eachP99 = own.map(({ p99Ms }) => digits(p99Ms)).join(', ')
    const controls = own.flatMap(({ controlP99Ms }) => controlP99Ms ?? []).map(digits)
    return [[titleOf(name), ...all.map(digits), eachP99, controls.join(', ')]]
  })
  const head = [title, 'p50 ms', 'p99 ms', 'p99.9 ms', 'cores', 'p99 of each round', "the device's"]
  return lines.length === 0 ? [] : markdown(head, lines)
}

const agedTitlesOf = (turns: readonly Turn[]) =>
  distinct(turns.flatMap(({ durations }) => Object.keys(durations ?? {})))

const durationsOf = (turns: readonly Turn[], title: string, contender: string) =>
  turns.flatMap((turn) => (turn.contender === contender && turn.durations?.[title]) || [])

function agedTable(turns: readonly Turn[], names: readonly string[]): string[] {
  const titles = agedTitlesOf(turns)
  const cell = (title: string, name: string) => {
    const own = durationsOf(turns, title, name)
    return own.length === 0 ? '' : digits(median(own))
  }
  const lines = titles.map((title) => [title, ...names.map((name) => cell(title, name))])
  const head = turns[0]!.isTrial ? 'seconds (trial, with less history)' : 'seconds'
  return lines.length === 0 ? [] : markdown([head, ...names.map(titleOf)], lines)
}

/** Gives the median of each contender, and the median of the ratios within a round. */
function crowdTable(turns: readonly Turn[], names: readonly string[]): string[] {
  const comparisons = comparisonsOf(names)
  const titles = distinct(turns.flatMap(({ crowd }) => Object.keys(crowd ?? {})))
  const lines = titles.map((title) => {
    const byRound = (name: string) =>
      new Map(
        turns.flatMap(({ run, round, contender, crowd }) => {
          const value = contender === name ? crowd?.[title] : undefined
          return value === undefined ? [] : [[`${run} ${round}`, value] as const]
        }),
      )
    const ratiosOf = ([own, other]: Pair<string>) =>
      [...byRound(own)]
        .map(([round, value]) => value / (byRound(other).get(round) ?? Number.NaN))
        .filter(Number.isFinite)
    const columns = [
      ...names.map((name) => [...byRound(name).values()]),
      ...comparisons.map(ratiosOf),
    ]
    return [title, ...columns.map((values) => (values.length > 0 ? digits(median(values)) : ''))]
  })
  const head = [
    turns[0]!.isTrial ? 'a crowd (trial)' : 'a crowd',
    ...names.map(titleOf),
    ...comparisons.map((pair) => pair.map(titleOf).join(' / ')),
  ]
  return lines.length === 0 ? [] : markdown(head, lines)
}

/** Returns the medians in Markdown. Either all turns are trials, or none is. */
export function table(turns: readonly Turn[]): string {
  const names = distinct(turns.map(({ contender }) => contender))
  if (names.length === 0) return 'There are no turns.'
  const latencies = pacedRowsOf(turns).flatMap((row) => latencyTable(row.title, row.turns, names))
  const failed = turns.filter(({ failure }) => failure !== undefined)
  return [
    ...ratioTable(turns, names),
    ...latencies,
    ...agedTable(turns, names),
    ...crowdTable(turns, names),
    ...footprintsOf(turns).map(
      ({ contender, startMs, idleMegabytes }) =>
        `${titleOf(contender)} starts in ${spreadText(startMs)} ms, with ${spreadText(idleMegabytes)} MB.`,
    ),
    `† The clients limit Ottla's rate. Measured at ${commitsOf(turns)}.`,
    ...failed.map(({ row, contender, failure }) => `Failed: ${row} on ${contender}: ${failure}`),
  ].join('\n')
}
