import { expect, it } from 'vitest'
import { styleFor } from '../../../../src/cli/style.ts'
import { table } from '../../../../src/cli/tools/ottla/output.ts'

it('a table may have more rows than a call may have arguments', () => {
  const rows = Array.from({ length: 200_000 }, (_, index) => [index])
  const text = table(['n'], rows, 'none').text({ ...styleFor(false), shown: String })
  expect(text.slice(0, 14)).toBe('     N\n     0\n')
  expect(text.slice(-8)).toBe('\n199999\n')
})
