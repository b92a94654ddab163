import { readdirSync, readFileSync } from 'node:fs'
import { join, relative, sep } from 'node:path'
import { fileURLToPath } from 'node:url'

export const root = fileURLToPath(new URL('../..', import.meta.url))

export interface SourceFile {
  /** Path relative to the repository's root, with forward slashes. */
  readonly path: string
  readonly text: string
}

/** Returns all TypeScript files below `folder`, except generated and downloaded ones. */
export function sourcesBelow(folder: string): SourceFile[] {
  const sources: SourceFile[] = []
  for (const entry of readdirSync(join(root, folder), { withFileTypes: true, recursive: true })) {
    const path = join(entry.parentPath, entry.name)
    if (!entry.isFile() || !/\.tsx?$/.test(path)) continue
    const relativePath = relative(root, path).split(sep).join('/')
    if (/(^|\/)(generated|node_modules|\.tools)\//.test(relativePath)) continue
    sources.push({ path: relativePath, text: readFileSync(path, 'utf8') })
  }
  return sources
}

/**
 * Returns the specifiers of all static and dynamic imports and re-exports, including type imports.
 */
export function importsOf(source: SourceFile): string[] {
  const code = withoutComments(source.text)
  const specifiers: string[] = []
  for (const pattern of [
    /\b(?:import|export)\b[^'"`;]*?\bfrom\s*['"]([^'"]+)['"]/g,
    /\bimport\s*['"]([^'"]+)['"]/g,
    /\bimport\(\s*['"]([^'"]+)['"]\s*\)/g,
  ]) {
    for (const match of code.matchAll(pattern)) specifiers.push(match[1]!)
  }
  return specifiers
}

/** Replaces comments by spaces, and keeps line numbers and strings. */
export function withoutComments(text: string): string {
  return text
    .replace(/\/\*[\s\S]*?\*\//g, (comment) => comment.replace(/[^\n]/g, ' '))
    .replace(/(^|[^:'"`\\])\/\/[^\n]*/g, '$1')
}

export function withoutStrings(code: string): string {
  return code.replace(/'(?:[^'\\\n]|\\.)*'|"(?:[^"\\\n]|\\.)*"/g, "''")
}
