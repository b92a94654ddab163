/** A rule of `ssl.principal.mapping.rules`. `DEFAULT` is a rule that keeps every name. */
interface Rule {
  /** The rule applies only if this pattern matches the whole name. */
  readonly pattern: RegExp
  /** The part to replace, wherever it occurs. */
  readonly part: RegExp
  readonly replacement: string
  readonly letters: 'lower' | 'upper' | 'as is'
}

export class MappingRuleError extends Error {
  override readonly name = 'MappingRuleError'
}

/** Maps distinguished names to principal names (KIP-371). */
export class PrincipalMapping {
  readonly #rules: readonly Rule[]

  /**
   * Parses a comma-separated list of `RULE:pattern/replacement/[LU]` and `DEFAULT`. Throws
   * `MappingRuleError`.
   */
  constructor(rules: string) {
    this.#rules = parseRules(rules)
  }

  /** Applies the first matching rule. Returns undefined if none matches. */
  nameOf(distinguishedName: string): string | undefined {
    for (const { pattern, part, replacement, letters } of this.#rules) {
      if (!pattern.test(distinguishedName)) continue
      const name = distinguishedName.replace(part, replacement)
      if (letters === 'lower') return name.toLowerCase()
      return letters === 'upper' ? name.toUpperCase() : name
    }
    return undefined
  }
}

function parseRules(text: string): Rule[] {
  const rules: Rule[] = []
  let rest = text.trim()
  while (rest !== '') {
    // As in Kafka, an unescaped slash ends the pattern, and both parts may contain commas.
    const match =
      /^(?:(DEFAULT)|RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?))\s*(?:,\s*|$)/.exec(rest)
    if (match === null) throw new MappingRuleError(`has the rule ${rest}, which cannot be read`)
    const [whole, isDefault, pattern = '', replacement = '', letters] = match
    rules.push(isDefault === undefined ? rule(pattern, replacement, letters) : KEEP)
    rest = rest.slice(whole.length)
  }
  return rules.length === 0 ? [KEEP] : rules
}

const ANYTHING = /^[\s\S]*$/
const KEEP: Rule = { pattern: ANYTHING, part: ANYTHING, replacement: '$&', letters: 'as is' }

function rule(pattern: string, replacement: string, letters: string | undefined): Rule {
  // JavaScript would read \p as the letter p here, and the rule would match other names than
  // intended.
  if (/\\p\{/i.test(pattern)) {
    throw new MappingRuleError(
      `has the pattern ${pattern}; classes like [a-z] take the place of \\p{…}`,
    )
  }
  // JavaScript does not know Java's inline flag for ignoring case, so it is translated.
  const ignoresCase = pattern.startsWith('(?i)')
  const expression = ignoresCase ? pattern.slice('(?i)'.length) : pattern
  const flags = ignoresCase ? 'i' : ''
  try {
    return {
      // Kafka requires a match of the whole name, but then replaces what the pattern finds, which
      // is less if it ends in (.*?).
      pattern: new RegExp(`^(?:${expression})$`, flags),
      part: new RegExp(expression, `g${flags}`),
      // $1 means the same as in Java. An escaped dollar sign is a literal one.
      replacement: replacement.replace(/\\\$/g, '$$$$').replace(/\\(.)/g, '$1'),
      letters: letters === 'L' ? 'lower' : letters === 'U' ? 'upper' : 'as is',
    }
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    throw new MappingRuleError(`has the pattern ${pattern}, which is not a regular expression`)
  }
}
