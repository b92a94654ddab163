/** What it costs to compile patterns in RE2's syntax, told without loading RE2. */

/**
 * Maximum length of a pattern whose repetitions are written out. The longest ones compile in 30 ms;
 * without a limit, 3,500 characters such as `x{1000}x{1000}` block the event loop for seconds.
 */
const MAX_WRITTEN_OUT_LENGTH = 10_000
/** Of all patterns of a request, each of which counts as `PATTERN_LENGTH` more. */
const MAX_TOTAL_LENGTH = 20_000
const PATTERN_LENGTH = 10

/** A range beyond ASCII takes up to 4 ms where case is ignored, as long as this many characters. */
const WIDE_RANGE_LENGTH = 500
const WIDE_RANGES = /\\p|-(?:\\x|[^\0-\x7f])/gi

const CLASS_CHARACTER = /(?:\\x\{\w+\}|\\x\w\w|\\[0-7]{1,3}|\\?.)/.source
/**
 * A named class, a range or a character. Ranges tell where a class ends: `[+-[:alpha:]` is a whole
 * one.
 */
const CLASS_ITEM = String.raw`(?:\[:\^?\w+:\]|\\[pP](?:\{\^?\w+\}|.)|\\[dswDSW]|${CLASS_CHARACTER}(?:-(?!\])${CLASS_CHARACTER})?)`

const TOKENS = new RegExp(
  [
    // Flags and empty quoted text. A repetition after them repeats what is before them.
    String.raw`(?<nothing>\(\?[imsU-]*\)|\\Q\\E)`,
    String.raw`\\Q.*?(?:\\E|$)`,
    String.raw`\\x\{\w+\}|\\.`,
    String.raw`\[\^?${CLASS_ITEM}(?:(?!\])${CLASS_ITEM})*\]?`,
    // With a leading zero, it is plain text.
    String.raw`(?<repetition>[*+?]|\{(?<least>0|[1-9]\d*)(?:,(?<most>0|[1-9]\d*)?)?\})`,
    '.',
  ].join('|'),
  'gsu',
)

export function isTooLarge(text: string): boolean {
  // Huge repetitions can make the length NaN.
  return !(
    text.length <= MAX_WRITTEN_OUT_LENGTH && writtenOutLength(text) <= MAX_WRITTEN_OUT_LENGTH
  )
}

/** For a request that can bring many patterns. Those that are stored already need none. */
export class PatternBudget {
  #left = MAX_TOTAL_LENGTH

  /** Comes before compiling. Returns the reason if the patterns so far are too large together. */
  refusalOf(text: string): string | undefined {
    // One that is too large by itself is refused, and not compiled.
    if (this.#left >= 0)
      this.#left -= PATTERN_LENGTH + (isTooLarge(text) ? 0 : writtenOutLength(text))
    if (this.#left >= 0) return undefined
    return `the patterns of a request may have ${MAX_TOTAL_LENGTH} characters together, with repetitions written out`
  }
}

function writtenOutLength(text: string): number {
  /** Lengths of the groups around the current one. */
  const outer: number[] = []
  let length = 0
  /** Length of what a repetition here would repeat. */
  let repeatable = 0
  for (const { 0: token, groups = {} } of text.matchAll(TOKENS)) {
    const { nothing, repetition, least = 1, most = 1 } = groups
    if (token === '(') {
      outer.push(length)
      length = 0
      repeatable = 0
    } else if (repetition !== undefined) {
      const added =
        token.length === 1 ? 1 : repeatable * (Math.max(Number(least), Number(most), 1) - 1)
      length += added
      repeatable += added
    } else if (nothing === undefined) {
      repeatable = token === ')' ? length + 2 : token.length
      length = token === ')' ? (outer.pop() ?? 0) + repeatable : length + token.length
    }
  }
  return length + (text.match(WIDE_RANGES)?.length ?? 0) * WIDE_RANGE_LENGTH
}
