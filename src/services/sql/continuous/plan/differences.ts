// The expressions that Flink also has, but with another meaning. A stored query must keep its
// results, so these get a warning. compat-tests/flink/spellings.ts tries each advice on Flink.
import type { QueryTypes } from '../../engine/query-types.ts'
import type { SqlText } from '../../engine/sql-text.ts'
import { childOf, nodesIn, type SyntaxNode } from '../../engine/syntax-tree.ts'
import { castTarget, functionName, integerOf, operandsOf } from '../../engine/trees.ts'
import type { DecimalTypes } from './decimal-types.ts'
import { placeOf } from './refusals.ts'

interface Use {
  readonly node: SyntaxNode
  readonly operands: readonly SyntaxNode[]
  /** The expression that has this one as an operand. */
  readonly parent: SyntaxNode | undefined
  readonly sql: SqlText
}

interface Difference {
  /** Matches a function's name in capitals, `EXTRACT` with its unit, or `CAST` with its type. */
  readonly names: RegExp
  /** Matches DuckDB's types of the operands, separated by spaces. */
  readonly types?: RegExp
  /** Whether this use has the same result in Flink after all. */
  isSame?(use: Use): boolean
  /** In both texts, x, y and z are the operands, and NAME becomes the last word of the name. */
  readonly reason: string
  readonly spelling: string
}

const TO_INTEGER = /^CAST (TINYINT|SMALLINT|INTEGER|BIGINT)$/
const TO_TEXT = /^(CAST VARCHAR|FLINK_CAST_TEXT)$/
const INTEGER = /^\w*INT(EGER)?\b/

function isCall(node: SyntaxNode | undefined, names: RegExp): boolean {
  return node !== undefined && names.test(functionName(node))
}

function textOf(node: SyntaxNode | undefined): string {
  return String(childOf(node, 'literal')?.['text'] ?? '')
}

function isWhole(node: SyntaxNode | undefined): boolean {
  const [, digits] = node ? operandsOf(node) : []
  return isCall(node, /^(floor|ceil|ceiling|round|trunc)$/) && (!digits || integerOf(digits) <= 0)
}

function isNeverNull(node: SyntaxNode): boolean {
  if (node['type'] === 'OPERATOR_COALESCE') return operandsOf(node).some(isNeverNull)
  return childOf(node, 'literal')?.['text'] ? true : isCall(node, /^count(_star)?$/)
}

/** Returns the type of a cast as it was written, since `Dialect` drops its length or precision. */
function writtenType({ node, sql }: Use): string {
  return sql
    .originalFrom(placeOf(sql, childOf(node, 'type_expr')))
    .slice(0, 20)
    .replaceAll(' ', '')
}

const ofIntegers = (names: RegExp, spelling: string): Difference => ({
  names,
  types: INTEGER,
  reason: 'NAME(x) of integers is an integer in Flink',
  spelling,
})

const DIFFERENCES: readonly Difference[] = [
  {
    names: /^(DAYOFWEEK|EXTRACT DOW)$/,
    reason: 'NAME of x is 0 for a Sunday here, and 1 in Flink',
    spelling: 'EXTRACT(ISODOW FROM x) % 7 + 1',
  },
  {
    names: /^EXTRACT EPOCH$/,
    types: /TIMESTAMP/,
    reason: 'the EPOCH of x has no fraction in Flink',
    spelling: 'EPOCH_MS(CAST(x AS TIMESTAMP)) / 1000',
  },
  {
    names: /^EXTRACT MILLISECONDS?$/,
    reason: 'the MILLISECOND of x leaves out the seconds in Flink',
    spelling: 'MILLISECOND(x) % 1000',
  },
  {
    names: /^EXTRACT MICROSECONDS?$/,
    reason: 'the MICROSECOND of x leaves out the seconds in Flink',
    spelling: 'MICROSECOND(x) % 1000000',
  },
  {
    names: /^FLINK_FLOOR$/,
    isSame: ({ operands }) => textOf(operands[1]) !== 'week',
    reason: 'FLOOR(x TO WEEK) is a Monday here, and a Sunday in Flink',
    spelling: "DATE_TRUNC('week', x + INTERVAL '1' DAY) - INTERVAL '1' DAY",
  },
  {
    names: /^([-+]|FLINK_TIMESTAMPADD)$/,
    types: /^(DATE INTERVAL|VARCHAR \w+ DATE)$/,
    isSame: ({ parent }) => /^(OPERATOR_CAST|COMPARE_)/.test(String(parent?.['type'])),
    reason: 'a DATE with days or months added, x, is a TIMESTAMP here, and a DATE in Flink',
    spelling: 'CAST(x AS DATE)',
  },
  {
    names: TO_INTEGER,
    types: /^(FLOAT|DOUBLE|(DECIMAL\(\d+,|QUOTIENT\()[1-9])/,
    isSame: ({ operands }) => isWhole(operands[0]),
    reason: 'CAST(x AS NAME) rounds here, and cuts off the fraction in Flink',
    spelling: 'CAST(TRUNC(x) AS NAME)',
  },
  {
    names: TO_INTEGER,
    types: /^VARCHAR/,
    isSame: ({ operands }) => /^-?\d+$/.test(textOf(operands[0])),
    reason: "CAST(x AS NAME) of the text '2.7' is 3 here, and 2 in Flink",
    spelling: 'CAST(TRUNC(CAST(x AS DECIMAL(38, 18))) AS NAME)',
  },
  {
    names: TO_TEXT,
    types: /FLOAT|DOUBLE/,
    reason: 'a large or small DOUBLE x becomes a text like 2.5E10 in Flink',
    spelling:
      "IF(x = 0 OR ABS(x) >= 1e-3 AND ABS(x) < 1e7, FORMAT('{}', x), " +
      "REPLACE(REGEXP_REPLACE(PRINTF('%.14E', x), '0{0,13}E[+]?0?', 'E'), 'E-0', 'E-'))",
  },
  {
    names: TO_TEXT,
    types: /TIMESTAMP/,
    reason: 'a TIMESTAMP(3) x becomes a text with all digits of its fraction in Flink',
    spelling: "DATE_FORMAT(x, 'yyyy-MM-dd HH:mm:ss.SSS')",
  },
  {
    names: TO_TEXT,
    types: /DECIMAL\((\d+),\1\)/,
    reason: 'a DECIMAL x without whole digits becomes a text like .5 here, and 0.5 in Flink',
    spelling: 'CAST(x + 0 AS STRING)',
  },
  {
    names: /^CAST VARCHAR$/,
    isSame: (use) => !/^varchar\(/i.test(writtenType(use)),
    reason: 'CAST(x AS VARCHAR(y)) cuts the text only in Flink',
    spelling: 'LEFT(CAST(x AS STRING), y)',
  },
  {
    names: /^CAST VARCHAR$/,
    isSame: (use) => !/^char\(/i.test(writtenType(use)),
    reason: 'CAST(x AS CHAR(y)) cuts or pads the text only in Flink',
    spelling: "RPAD(CAST(x AS STRING), y, ' ')",
  },
  {
    names: /^CAST TIMESTAMP$/,
    types: /^TIMESTAMP/,
    isSame: (use) => !/^timestamp\(0/i.test(writtenType(use)),
    reason: 'CAST(x AS TIMESTAMP(0)) drops the fraction of a second only in Flink',
    spelling: 'FLOOR(CAST(x AS TIMESTAMP) TO SECOND)',
  },
  {
    names: /^CAST TIME$/,
    types: /^TIMESTAMP/,
    isSame: ({ operands }) => isCall(operands[0], /^(flink_floor|date_trunc)$/),
    reason: 'CAST(x AS TIME) drops the fraction of a second in Flink',
    spelling: 'CAST(FLOOR(x TO SECOND) AS TIME)',
  },
  {
    names: /^CAST TIMESTAMP$/,
    types: /^VARCHAR/,
    isSame: ({ node }) => node['try_cast'] !== true,
    reason: 'TRY_CAST(x AS TIMESTAMP) is NULL in Flink for a text with a T or a zone',
    spelling: "IF(REGEXP(x, '[T+Z]'), NULL, TO_TIMESTAMP(x))",
  },
  {
    names: /^SIGN$/,
    types: /^(FLOAT|DOUBLE|DECIMAL|QUOTIENT)/,
    isSame: ({ parent }) => !isCall(parent, /^\/\/?$/),
    reason: 'SIGN(x) is an integer here, so its quotient has no fraction',
    spelling: 'SIGN(x) * 1.0',
  },
  {
    names: /^PRINTF$/,
    isSame: ({ operands, parent }) =>
      operands.every(isNeverNull) || isCall(parent, /^flink_regexp_replace$/),
    reason: "PRINTF(x, y) is NULL here if a value is, where Flink writes 'null'",
    spelling: "PRINTF(x, COALESCE(y, 'null'))",
  },
  ofIntegers(/^(CEIL|CEILING|FLOOR)$/, 'x'),
  ofIntegers(/^AVG$/, 'SUM(x) / COUNT(x)'),
  {
    ...ofIntegers(/^(VAR_POP|VAR_SAMP|VARIANCE)$/, 'TRUNC(NAME(CAST(x AS DOUBLE)))'),
    reason: 'NAME(x) of integers is an integer in Flink, whose rounding may change it by 1',
  },
  ofIntegers(/^STDDEV(_POP|_SAMP)?$/, 'TRUNC(NAME(CAST(x AS DOUBLE)))'),
  {
    names: /^(STDDEV|VARIANCE|(STDDEV|VAR)_(POP|SAMP))$/,
    types: /^(DECIMAL|QUOTIENT)/,
    reason: 'NAME(x) of decimals is a DOUBLE here, and a DECIMAL in Flink',
    spelling: 'CAST(NAME(CAST(x AS DOUBLE)) AS DECIMAL(38, 6))',
  },
  {
    names: /^(GREATEST|LEAST)$/,
    isSame: ({ operands, parent }) => operands.every(isNeverNull) || isCall(parent, /^if$/),
    reason: 'NAME(x, y) skips NULL here, and is NULL in Flink if a value is',
    spelling: 'IF(x IS NULL OR y IS NULL, NULL, NAME(x, y))',
  },
  {
    names: /^SUBSTR(ING)?$/,
    isSame: ({ operands: [, start, length] }) =>
      !length || Math.abs(integerOf(start)) > 0 || isCall(start, /^(if|\+)$/),
    reason: 'NAME(x, y, z) takes a start of 0 for 1 only in Flink',
    spelling: 'NAME(x, IF(y = 0, 1, y), z)',
  },
  {
    names: /^(LEFT|RIGHT)$/,
    isSame: ({ operands: [, length] }) => integerOf(length) >= 0 || isCall(length, /^if$/),
    reason: 'NAME(x, y) is empty in Flink if y is negative',
    spelling: 'NAME(x, IF(y < 0, 0, y))',
  },
  {
    names: /^CHR$/,
    isSame: ({ operands: [code] }) => integerOf(code) < 256 || isCall(code, /^(%|mod)$/),
    reason: 'CHR(x) knows only the codes below 256 in Flink',
    spelling: 'CHR(x % 256)',
  },
  {
    names: /^URL_ENCODE$/,
    isSame: ({ parent }) => isCall(parent, /^replace$/),
    reason: 'URL_ENCODE(x) writes a space as + in Flink',
    spelling: "REPLACE(REPLACE(REPLACE(URL_ENCODE(x), '%20', '+'), '%2A', '*'), '~', '%7E')",
  },
  {
    names: /^URL_DECODE$/,
    isSame: ({ operands }) => isCall(operands[0], /^replace$/),
    reason: 'URL_DECODE(x) takes + for a space in Flink',
    spelling: "URL_DECODE(REPLACE(x, '+', ' '))",
  },
  {
    names: /^FROM_BASE64$/,
    isSame: ({ parent }) => isCall(parent, /^decode$/),
    reason: 'FROM_BASE64(x) gives bytes here, and a text in Flink',
    spelling: 'DECODE(FROM_BASE64(x))',
  },
  {
    names: /^REGEXP_FULL_MATCH$/,
    isSame: ({ sql }) => !/\bsimilar\b/i.test(sql.text),
    reason: 'x SIMILAR TO y takes % and _ for wildcards only in Flink',
    spelling: "REGEXP(x, '^(' || REPLACE(REPLACE(y, '%', '.*'), '_', '.') || ')$')",
  },
  {
    names: /^REGEXP_EXTRACT_ALL$/,
    isSame: ({ operands }) => operands.length > 2,
    reason: 'REGEXP_EXTRACT_ALL(x, y) gives whole matches here, and their first group in Flink',
    spelling: 'REGEXP_EXTRACT_ALL(x, y, 1)',
  },
  {
    names: /^JSON_EXISTS$/,
    reason: 'JSON_EXISTS(x, y) is false in Flink for a field that is null',
    spelling: "IF(x IS NULL, NULL, COALESCE(TRY(JSON_TYPE(x, y)) <> 'NULL', FALSE))",
  },
  {
    names: /^JSON_ARRAY$/,
    isSame: ({ operands }) => operands.every(isNeverNull),
    reason: 'JSON_ARRAY(x, y) leaves out NULL in Flink, and gives a text',
    spelling: "'[' || CONCAT_WS(',', TO_JSON(x), TO_JSON(y)) || ']'",
  },
  {
    names: /^ARRAY_POSITION$/,
    reason: 'ARRAY_POSITION(x, y) is 0 in Flink for what is missing',
    spelling: 'IF(x IS NULL OR y IS NULL, NULL, COALESCE(LIST_POSITION(x, y), 0))',
  },
  {
    names: /^ARRAY_APPEND$/,
    reason: 'ARRAY_APPEND(x, y) is NULL in Flink if the array is',
    spelling: 'x || [y]',
  },
  {
    names: /^ARRAY_CONCAT$/,
    reason: 'ARRAY_CONCAT(x, y) is NULL in Flink if an array is',
    spelling: 'x || y',
  },
  {
    names: /^ARRAY_DISTINCT$/,
    reason: 'ARRAY_DISTINCT(x) keeps the order and NULL only in Flink',
    spelling: 'LIST_FILTER(x, lambda item, place: LIST_POSITION(x, item) = place)',
  },
  {
    names: /^ARRAY_INTERSECT$/,
    reason: 'ARRAY_INTERSECT(x, y) keeps the order and NULL only in Flink',
    spelling:
      'LIST_FILTER(x, lambda item, place: LIST_POSITION(x, item) = place AND LIST_POSITION(y, item) > 0)',
  },
]

/** Collects a warning for the first use of each kind of expression that differs in Flink. */
export class Differences {
  readonly #types: QueryTypes
  readonly #decimals: DecimalTypes
  readonly #warnings = new Map<Difference, string>()

  constructor(types: QueryTypes, decimals: DecimalTypes) {
    this.#decimals = decimals
    this.#types = types
  }

  get warnings(): string[] {
    return [...this.#warnings.values()]
  }

  /** Checks a query that the `QueryTypes` know. */
  async check(query: SyntaxNode, sql: SqlText): Promise<void> {
    const nodes = nodesIn(query).filter((node) => 'class' in node)
    const parents = new Map(nodes.flatMap((node) => operandsOf(node).map((each) => [each, node])))
    for (const node of nodes) {
      const [name, operands] = [nameOf(node), operandsOf(node)]
      const use = { node, operands, parent: parents.get(node), sql }
      for (const difference of DIFFERENCES) {
        if (!difference.names.test(name) || this.#warnings.has(difference)) continue
        if (difference.isSame?.(use)) continue
        if (difference.types && !difference.types.test(await this.#typesOf(operands))) continue
        const text = `${difference.reason}. For Flink's result, write ${difference.spelling}`
        const named = text.replaceAll('NAME', name.split(' ').at(-1) ?? '')
        this.#warnings.set(difference, sql.errorAt(placeOf(sql, node), named).message)
      }
    }
  }

  /** A quotient of decimals is named with its scale, and a nested type is `OTHER`. */
  async #typesOf(operands: readonly SyntaxNode[]): Promise<string> {
    const types: string[] = []
    for (const operand of operands) {
      const quotient = await this.#decimals.ofQuotient(operand)
      const type = quotient ? `QUOTIENT(${quotient.scale})` : await this.#types.typeOf(operand)
      types.push(type === undefined || /\]$|^(STRUCT|MAP)/.test(type) ? 'OTHER' : type)
    }
    return types.join(' ')
  }
}

function nameOf(node: SyntaxNode): string {
  // The cast in an interval or in a typed literal has no place, since nobody has written it.
  if (node['class'] === 'CAST') return 'query_location' in node ? `CAST ${castTarget(node)}` : ''
  const name = functionName(node)
  return (name === 'date_part' ? `extract ${textOf(operandsOf(node)[0])}` : name).toUpperCase()
}
