// Draws Ottla's rate as a multiple of Kafka's: a panel for each comparison, and a bar for each load.
import { COMPARISONS, type Comparison, type LoadResult } from '../bench/kafka-results.ts'

export const CHART_TITLE = "Ottla's throughput as a multiple of Kafka's"

const MARGIN = 20
const LABELS_WIDTH = 215
const PANEL_WIDTH = 205
/** The rest of a panel is for the number beside the longest bar. */
const LONGEST_BAR = 145
const TOP = 78
const ROW_HEIGHT = 30
const BAR_HEIGHT = 18
const [INK, AHEAD, BEHIND] = ['#1f2328', '#0969da', '#d4760a']

/** `Object.keys` forgets the type of the keys. */
export const comparisons = Object.keys(COMPARISONS) as Comparison[]

/** Returns the ratio of the rates with two decimals, and with † if the clients limit it. */
export function rateText({ ratios }: LoadResult, comparison: Comparison): string {
  const found = ratios[comparison]
  return found === undefined ? '' : `${found.rate.toFixed(2)}${found.isClientBound ? '†' : ''}`
}

function text(x: number, y: number, content: string, attributes = ''): string {
  const escaped = content.replaceAll('`', '').replaceAll('&', '&amp;').replaceAll('<', '&lt;')
  return `<text x="${x}" y="${y}"${attributes}>${escaped}</text>`
}

const topOf = (row: number) => TOP + row * ROW_HEIGHT
const baselineOf = (row: number) => topOf(row) + 14

function panel(loads: readonly LoadResult[], comparison: Comparison, unit: number): string[] {
  const left = MARGIN + LABELS_WIDTH + comparisons.indexOf(comparison) * PANEL_WIDTH
  const bars = loads.flatMap((load, row) => {
    const rate = load.ratios[comparison]?.rate
    if (rate === undefined) return []
    const width = Math.round(rate * unit)
    const size = `width="${width}" height="${BAR_HEIGHT}"`
    return [
      `<rect x="${left}" y="${topOf(row)}" ${size} fill="${rate < 1 ? BEHIND : AHEAD}"/>`,
      text(left + Math.max(width, unit) + 6, baselineOf(row), rateText(load, comparison)),
    ]
  })
  const bottom = topOf(loads.length) - 4
  return [
    text(left, TOP - 14, comparison, ' font-weight="bold"'),
    ...bars,
    `<path d="M${left + unit} ${TOP - 6}V${bottom}" stroke="${INK}" stroke-width="2"/>`,
    text(left + unit, bottom + 16, 'Kafka = 1', ' text-anchor="middle"'),
  ]
}

/** Returns the SVG. It has a background of its own, so that it is readable on any page. */
export function benchmarksChart(loads: readonly LoadResult[]): string {
  const rates = loads.flatMap(({ ratios }) => Object.values(ratios).map(({ rate }) => rate))
  const unit = Math.floor(LONGEST_BAR / Math.max(1, ...rates))
  const width = MARGIN + LABELS_WIDTH + comparisons.length * PANEL_WIDTH
  const height = topOf(loads.length) + 12 + MARGIN
  const size = `width="${width}" height="${height}"`
  const font = `font-family="Helvetica, Arial, sans-serif" font-size="14" fill="${INK}"`
  const labelsEnd = MARGIN + LABELS_WIDTH - 12
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" ${size} viewBox="0 0 ${width} ${height}" role="img" ${font}>`,
    `<title>${CHART_TITLE}</title>`,
    `<rect ${size} rx="8" fill="#fff"/>`,
    text(MARGIN, 32, `${CHART_TITLE} (longer is faster)`, ' font-size="17" font-weight="bold"'),
    ...loads.map(({ title }, row) => text(labelsEnd, baselineOf(row), title, ' text-anchor="end"')),
    ...comparisons.flatMap((comparison) => panel(loads, comparison, unit)),
    '</svg>\n',
  ].join('\n')
}
