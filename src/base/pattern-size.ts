/** Estimates the cost of compiling patterns in RE2's syntax, without loading RE2. */

/**
 * Maximum length of a pattern whose repetitions are written out. The longest ones compile in 30 ms;
 * without a limit, 3,500 characters such as `x{1000}x{1000}` block the event loop for seconds.
 */
const MAX_WRITTEN_OUT_LENGTH = 10_000
/** The limit for all patterns of a request. Each counts as its length plus `PATTERN_LENGTH`. */
const MAX_TOTAL_LENGTH = 20_000
const PATTERN_LENGTH = 10

/** A range beyond ASCII counts as this many characters: folding its case takes up to 4 ms. */
const WIDE_RANGE_LENGTH = 500
const WIDE_RANGES = /\\p|-(?:\\x|[^\0-\x7f])/gi

const CLASS_CHARACTER = /(?:\\x\{\w+\}|\\x\w\w|\\[0-7]{1,3}|\\?.)/.source
/**
 * Matches one item of a character class: a named class, a range or a character. Ranges must be
 * recognized to find the end of a class, since `[+-[:alpha:]` is a complete class.
 */
const CLASS_ITEM = String.raw`(?:\[:\^?\w+:\]|\\[pP](?:\{\^?\w+\}|.)|\\[dswDSW]|${CLASS_CHARACTER}(?:-(?!\])${CLASS_CHARACTER})?)`

const TOKENS = new RegExp(
  [
    // Flags and empty quoted text match nothing, so a repetition after them repeats what precedes.
    String.raw`(?<nothing>\(\?[imsU-]*\)|\\Q\\E)`,
    String.raw`\\Q.*?(?:\\E|$)`,
    String.raw`\\x\{\w+\}|\\.`,
    String.raw`\[\^?${CLASS_ITEM}(?:(?!\])${CLASS_ITEM})*\]?`,
    // A count with a leading zero is plain text to RE2, not a repetition.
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

/** Limits the total size of the patterns in one request. Stored patterns need no budget. */
export class PatternBudget {
  #left = MAX_TOTAL_LENGTH

  /** Counts a pattern before it is compiled. Returns a reason if the budget is used up. */
  refusalOf(text: string): string | undefined {
    // A pattern that is too large by itself is never compiled, so its length does not count.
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
