import { readdirSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { fileURLToPath } from 'node:url'

export const root = fileURLToPath(new URL('../..', import.meta.url))

export interface SourceFile {
  /** Path relative to the repository's root, with forward slashes. */
  readonly path: string
  readonly text: string
}

/** Returns all TypeScript files below `folder`, except generated and downloaded ones. */
export function sourcesBelow(folder: string): SourceFile[] {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    if (['generated', 'node_modules', '.tools'].includes(entry.name)) return []
    const path = posix.join(folder, entry.name)
    if (entry.isDirectory()) return sourcesBelow(path)
    const isSource = entry.isFile() && /\.tsx?$/.test(path)
    return isSource ? [{ path, text: readFileSync(join(root, path), 'utf8') }] : []
  })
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
