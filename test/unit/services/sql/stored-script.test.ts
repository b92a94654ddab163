import { expect, it } from 'vitest'
import { storedScript } from '../../../../src/services/sql/stored-script.ts'

it('a script is the same however its lines end, except in quotes', () => {
  const clean = `-- it's one\nINSERT INTO b\n\n  SELECT 'x \ny' AS "z \n"\n  FROM a;`
  const saved = `\ufeff-- it's one \r\nINSERT INTO b\t\r\n  \r\n  SELECT 'x \r\ny' AS "z \r\n" \r  FROM a; \n`
  expect([storedScript(clean), storedScript(saved)]).toEqual([clean, clean])
})
