// A separate module, loaded with `import()`, so that the package is read only when the first
// pattern is needed.
import { RE2JS, RE2JSException, RE2JSSyntaxException } from 're2js'
import { isTooLarge } from './pattern-size.ts'

export { type RE2JS, RE2JSException }

/**
 * Compiles a pattern that matches in linear time. Throws a `RE2JSException` if it is invalid or
 * would take too long.
 */
export function compileRe2(text: string, flags = 0): RE2JS {
  if (isTooLarge(text)) throw new RE2JSSyntaxException('expression too large')
  return RE2JS.compile(text, flags)
}
