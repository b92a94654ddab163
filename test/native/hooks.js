// Lets Node load the sources. Types are replaced by spaces, so that stack traces need no map.
import { readFileSync } from 'node:fs'
import { transformSync } from '@swc/wasm-typescript'

export function load(url, context, next) {
  const isPage = url.endsWith('.html')
  if (!isPage && !url.endsWith('.ts')) return next(url, context)
  const text = readFileSync(new URL(url), 'utf8')
  const source = isPage
    ? `export default ${JSON.stringify(text)}`
    : transformSync(text, { mode: 'strip-only', filename: url }).code
  return { format: 'module', source, shortCircuit: true }
}
