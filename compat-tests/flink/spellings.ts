// The expressions that mean something else in Flink, over the rows of `SAMPLES`. Each is followed
// by what x, y and z stand for in the spelling that its warning advises.

import { planScript } from '../../src/services/sql/continuous/plan/plan.ts'
import { Workspace } from '../../src/services/sql/continuous/workspace.ts'
import { parseScript } from '../../src/services/sql/script/parse-script.ts'
import { COLUMNS } from './expression-cases.ts'

const list = (text: string) =>
  text
    .trim()
    .split(/\s*;\s+/)
    .map((each) => each.split(/\s+@\s+/))

export const DIFFERENT = {
  scalars: list(`
    DAYOFWEEK(t) @ t; EXTRACT(DOW FROM t) @ t; EXTRACT(EPOCH FROM t) @ t;
    EXTRACT(MILLISECOND FROM t) @ t; EXTRACT(MICROSECOND FROM t) @ t;
    FLOOR(t TO WEEK) @ t; CAST(t AS DATE) + INTERVAL '1' DAY @ CAST(t AS DATE) + INTERVAL '1' DAY;
    CAST(m AS INT) @ m; CAST(d AS BIGINT) @ d; CAST(m / 1.1 AS INT) @ m / 1.1;
    CAST(CAST(m AS STRING) AS INT) @ CAST(m AS STRING); CAST(d * 1e10 AS STRING) @ d * 1e10;
    CAST(d / 1e5 AS STRING) @ d / 1e5; CAST(t AS STRING) @ t;
    CAST(CAST(m / 10 AS DECIMAL(3, 3)) AS STRING) @ CAST(m / 10 AS DECIMAL(3, 3)); CAST(t AS TIME) @ t;
    TRY_CAST('2024-01-0' || CAST(j AS STRING) || 'T10:00:00' AS TIMESTAMP(3))
      @ '2024-01-0' || CAST(j AS STRING) || 'T10:00:00';
    CAST(s AS VARCHAR(3)) @ s @ 3; CAST(s AS CHAR(8)) @ s @ 8; CAST(t AS TIMESTAMP(0)) @ t;
    GREATEST(i, 1) @ i @ 1; LEAST(1, j) @ 1 @ j; SUBSTR(s, 0, 3) @ s @ 0 @ 3;
    SUBSTRING(s FROM n FOR 3) @ s @ n @ 3; LEFT(s, -2) @ s @ -2; RIGHT(s, -j) @ s @ -j;
    SIGN(m) / 2 @ m; PRINTF('%s!', s) @ '%s!' @ s; CEIL(i) / 2 @ i;
    CHR(300 + j) @ 300 + j; URL_ENCODE(s || '*~') @ s || '*~'; URL_DECODE(s || '+') @ s || '+';
    FROM_BASE64('SGk=') @ 'SGk='; s SIMILAR TO 'H_l%' @ s @ 'H_l%';
    REGEXP_EXTRACT_ALL(s, '(l)(o)') @ s @ '(l)(o)'; JSON_EXISTS(js, '$.a') @ js @ '$.a';
    JSON_ARRAY(s, i) @ s @ i; ARRAY_POSITION(ar, 1) @ ar @ 1; ARRAY_APPEND(ar, 1) @ ar @ 1;
    ARRAY_CONCAT(ar, ar) @ ar @ ar; ARRAY_DISTINCT(ARRAY[3, j, 1, 3]) @ ARRAY[3, j, 1, 3];
    ARRAY_INTERSECT(ARRAY[3, i, 3], ARRAY[i, 3]) @ ARRAY[3, i, 3] @ ARRAY[i, 3]
  `),
  aggregates: list(`
    AVG(j) @ j; VAR_POP(n * n) @ n * n; VAR_SAMP(n * n) @ n * n; STDDEV_POP(n * n * 3) @ n * n * 3;
    STDDEV_SAMP(m) @ m; VAR_POP(n * n * 1.1) @ n * n * 1.1
  `),
}

/** Resolves to the warnings of a script with these expressions. */
export async function adviceOn(...expressions: readonly string[]): Promise<readonly string[]> {
  const selects = expressions.map((each) => `SELECT ${each} FROM samples;`)
  const script = parseScript(`CREATE TABLE samples (${COLUMNS});\n${selects.join('\n')}`)
  const workspace = await Workspace.open()
  const plan = planScript(workspace, script, { isSandboxed: true, isExact: true })
  return (await plan.finally(() => workspace.close())).findings.map(({ text }) => text)
}

/** Resolves to the spelling that the warning of a case advises, or to undefined without one. */
export async function spellingOf([expression = '', ...operands]: readonly string[]) {
  const [warning] = await adviceOn(expression)
  const spelling = warning?.split("For Flink's result, write ")[1]
  const filled = spelling?.replace(/\b[xyz]\b/g, (name) => `(${operands['xyz'.indexOf(name)]})`)
  // Some differences show only in a quotient.
  return filled && expression.endsWith(' / 2') ? `(${filled}) / 2` : filled
}
