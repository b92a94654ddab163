// Draws Ottla's figures as multiples of Kafka's: a panel for each comparison, and a bar for each load.
import {
  COMPARISONS,
  type Comparison,
  type KafkaResults,
  type Latency,
  type LoadResult,
} from '../bench/kafka-results.ts'
import type { Spread } from '../bench/spread.ts'

export const CHART_TITLE =
  "Ottla's throughput, latency, start time and memory as multiples of Kafka's"

const MARGIN = 20
const LABELS_WIDTH = 290
const PANEL_WIDTH = 195
/** The rest of a panel is for the number beside the longest bar. */
const LONGEST_BAR = 135
/** The room above the bars of a block, and below them. */
const [HEAD, FOOT] = [78, 22]
const ROW_HEIGHT = 26
const BAR_HEIGHT = 18
const [INK, AHEAD, BEHIND] = ['#1f2328', '#0969da', '#d4760a']

interface Bar {
  readonly ratio: number
  readonly text: string
  readonly isBehind: boolean
}

/** A line has a place for each comparison. */
interface Line {
  readonly title: string
  readonly bars: readonly (Bar | undefined)[]
}

/** `Object.keys` forgets the type of the keys. */
const comparisons = Object.keys(COMPARISONS) as Comparison[]

/** The comparisons up to the last one that has figures. */
export const comparisonsIn = (loads: readonly LoadResult[]): Comparison[] =>
  comparisons.slice(0, 1 + comparisons.findLastIndex((name) => loads.some((it) => it.ratios[name])))

/** Returns † if the clients limit the rate. */
export const boundMark = ({ ratios }: LoadResult, comparison: Comparison): string =>
  ratios[comparison]?.isClientBound ? '†' : ''

function rateLine(load: LoadResult): Line {
  const bars = comparisons.map((name) => {
    const ratio = load.ratios[name]?.rate.median
    return ratio === undefined
      ? undefined
      : { ratio, text: `${ratio.toFixed(2)}${boundMark(load, name)}`, isBehind: ratio < 1 }
  })
  return { title: load.title, bars }
}

/** The loads whose p99 is a broker's response time. That of three nodes is the client's queue. */
const WITH_LATENCY = ['16 KB, 12 partitions', '1,000 partitions', 'round trips', 'large batches']

function latencyLine({ title, ratios }: LoadResult): Line {
  return {
    title: `p99: ${title}`,
    bars: comparisons.map((name) => costBar(ratios[name]?.p99Ms.median)),
  }
}

/** A broker that cannot keep up with a fixed rate has a latency that grows with the run's length. */
export const isSaturated = ({ p50Ms }: Latency): boolean => p50Ms.median > 1_000

function costBar(ratio: number | undefined): Bar | undefined {
  return ratio === undefined ? undefined : { ratio, text: ratio.toFixed(2), isBehind: ratio > 1 }
}

/** Compares a figure of which less is better. */
function costLine<Result extends { readonly contender: string }>(
  title: string,
  results: readonly Result[],
  figureOf: (result: Result) => Spread | undefined,
): Line {
  const figures = new Map(results.map((result) => [result.contender, figureOf(result)?.median]))
  const bars = Object.values(COMPARISONS).map((pair) => {
    const [own, other] = pair.map((name) => figures.get(name))
    if (own === undefined || other === undefined) return undefined
    return costBar(own / other)
  })
  return { title, bars }
}

function text(x: number, y: number, content: string, attributes = ''): string {
  const escaped = content.replaceAll('`', '').replaceAll('&', '&amp;').replaceAll('<', '&lt;')
  return `<text x="${x}" y="${y}"${attributes}>${escaped}</text>`
}

const topOf = (row: number) => HEAD + row * ROW_HEIGHT
const baselineOf = (row: number) => topOf(row) + 14

function panel(lines: readonly Line[], place: number, unit: number): string[] {
  const left = MARGIN + LABELS_WIDTH + place * PANEL_WIDTH
  const bars = lines.flatMap((line, row) => {
    const bar = line.bars[place]
    if (bar === undefined) return []
    const width = Math.ceil(bar.ratio * unit)
    const size = `width="${width}" height="${BAR_HEIGHT}"`
    return [
      `<rect x="${left}" y="${topOf(row)}" ${size} fill="${bar.isBehind ? BEHIND : AHEAD}"/>`,
      text(left + Math.max(width, unit) + 6, baselineOf(row), bar.text),
    ]
  })
  if (bars.length === 0) return []
  const bottom = topOf(lines.length) - 4
  return [
    text(left, HEAD - 14, comparisons[place]!, ' font-weight="bold"'),
    ...bars,
    `<path d="M${left + unit} ${HEAD - 6}V${bottom}" stroke="${INK}" stroke-width="2"/>`,
    text(left + unit, bottom + 16, 'Kafka = 1', ' text-anchor="middle"'),
  ]
}

function block(top: number, heading: string, lines: readonly Line[]): string[] {
  const ratios = lines.flatMap(({ bars }) => bars.map((bar) => bar?.ratio ?? 0))
  const unit = Math.floor(LONGEST_BAR / Math.max(1, ...ratios))
  const labelsEnd = MARGIN + LABELS_WIDTH - 12
  return [
    `<g transform="translate(0 ${top})">`,
    text(MARGIN, 32, heading, ' font-size="17" font-weight="bold"'),
    ...lines.map(({ title }, row) => text(labelsEnd, baselineOf(row), title, ' text-anchor="end"')),
    ...comparisons.flatMap((_, place) => panel(lines, place, unit)),
    '</g>',
  ]
}

/** Returns the SVG. It has a background of its own, so that it is readable on any page. */
export function benchmarksChart({ loads, paced, footprints }: KafkaResults): string {
  const costs = [
    ...loads.filter(({ title }) => WITH_LATENCY.includes(title)).map(latencyLine),
    ...paced.map(({ title, latencies }) =>
      costLine(`p99: ${title}`, latencies, (one) => (isSaturated(one) ? undefined : one.p99Ms)),
    ),
    costLine('start time', footprints, (one) => one.startMs),
    costLine('memory when idle', footprints, (one) => one.idleMegabytes),
    costLine('most memory after a load', footprints, (one) => one.loadedMegabytes),
  ].filter(({ bars }) => bars.some(Boolean))
  const width = MARGIN + LABELS_WIDTH + comparisonsIn(loads).length * PANEL_WIDTH
  const middle = topOf(loads.length) + FOOT
  const height = middle + topOf(costs.length) + FOOT + MARGIN / 2
  const size = `width="${width}" height="${height}"`
  const font = `font-family="Helvetica, Arial, sans-serif" font-size="14" fill="${INK}"`
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" ${size} viewBox="0 0 ${width} ${height}" role="img" ${font}>`,
    `<title>${CHART_TITLE}</title>`,
    `<rect ${size} rx="8" fill="#fff"/>`,
    ...block(
      0,
      "Ottla's throughput as a multiple of Kafka's (longer is better)",
      loads.map(rateLine),
    ),
    ...block(middle, 'Its latency, start time and memory (shorter is better)', costs),
    '</svg>\n',
  ].join('\n')
}
