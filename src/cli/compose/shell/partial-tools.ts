// The uses of text tools for which just-bash may give a wrong result without an error. The suite
// compose-scripts has examples, and checks that the real tool differs.

/** Escapes that mean something else in the regular expressions of just-bash than in those of GNU. */
const OTHER_ESCAPE = /\\[<>dD]|\[[^[\]]{0,20}\\[sw]/
const LARGE_NUMBER = /\d{16}/

/** Each pattern is tried on the arguments of a call and its file for `-f`, joined by line breaks. */
const PARTIAL: ReadonlyMap<string, readonly RegExp[]> = new Map(
  Object.entries({
    sed: [
      OTHER_ESCAPE,
      /\\[ULulxo]/,
      /\W(\d{1,3}g|g\d{1,3})(;|$)/m,
      // A back-reference in the pattern, and not in the replacement.
      /\)[^/|#)\n]{0,40}\\[1-9]/,
      /^-i./m,
      /[*+]\?|\(\?|[{;] ?\/\//,
    ],
    awk: [
      /^-F\n?[.^$|]$/m,
      // A separator of one character counts as a pattern, so only a harmless literal is trusted.
      /\bFS {0,9}=(?!=| {0,9}(OFS {0,9}= {0,9})?"(?![.^$|]"|\\[^tn]))/,
      /^(-v)?O?[FR]S=|RS ?= ?""/m,
      /\blength\b(?! ?\(\$)/,
      /\bsplit\([^,()]{1,40},[^,()]{1,40}(, ?" ")?\)/,
      /\bmatch\([^,]{1,40},[^,]{1,100}, ?\w{1,40}\)/,
      /~ ?"[^"]{0,40}" ?[\w$]/,
      /[{;] ?\w{1,40}\[[^[\]]{1,40}\] ?[;}]/,
      /\b(asorti?|strtonum|patsplit|IGNORECASE|FPAT|FIELDWIDTHS)\b/,
    ],
    jq: [/@(csv|sh)\b|\(\?<?[=!]|^-[a-z]{0,9}j|\} ?\| ?join/m, /\\\([^()|]{0,100}\[\]/],
    tr: [/\\[0-7abfv]|\[.\*|^-[ds](\n-)?[ds]$/m],
    cut: [/^-$|^-c\n?[\d-]{1,9},/m],
    sort: [/^-[a-z]{0,9}(n(\n-)?u|u(\n-)?n)/m, /^-[a-z]{0,9}k/],
    head: [/^(-[nc])?\d{1,9}[bkKMG]$/m],
    tail: [/^(-c\n?|--lines=|--bytes=)\+/m],
    tac: [/\n/],
    paste: [/\\/],
    seq: [/^-w\n(\d{1,9}\n){0,2}0\d/m, LARGE_NUMBER],
    find: [/^-i?regex$/m],
    expr: [/^match$|\\[({+?|]/m],
    printf: [/%\d{0,3}[diux][^%]{0,200}\n-?\d{16}/],
    shopt: [/^lastpipe$/m],
    let: [LARGE_NUMBER, /<<|>>|\*\*/],
  }),
)

/** Reports whether the real tool may answer a call with something else than `output`. */
export function isPartlyImitated(program: string, args: readonly string[], output = ''): boolean {
  const text = args.join('\n')
  if (program === 'grep') return isPartOfGrep(text)
  if (program === 'egrep') return isPartOfGrep(`-E\n${text}`)
  // A number that has lost digits ends with a zero or an exponent.
  if (/^(awk|jq|expr)$/.test(program) && /\d{15}0\b|\de\+\d/.test(output)) return true
  if (program === 'jq' && text.includes('@') && /^null$/m.test(output)) return true
  return PARTIAL.get(program)?.some((pattern) => pattern.test(text)) ?? false
}

function isPartOfGrep(text: string): boolean {
  const syntax = /^-[a-zA-Z]{0,9}([EFP])/m.exec(text)?.[1]
  if (syntax === 'F' || syntax === 'P') return false
  // Of several alternatives, GNU takes the longest and just-bash the first.
  const choosesMatch = /^-[a-zA-Z]{0,9}o/m.test(text) && text.includes('|')
  const isBasicRepeat = syntax === undefined && /\\[+?]/.test(text)
  return choosesMatch || isBasicRepeat || OTHER_ESCAPE.test(text) || text.includes('\\t')
}
