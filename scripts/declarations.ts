// Generates the published types from the sources.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join } from 'node:path'
import { ApiKey } from '../protocol/generated/api-keys.ts'
import { ErrorCode } from '../protocol/generated/errors.ts'

const SPECIFIER = /(from |import\(|import )['"](\.[^'"]*|ottla|#[^'"]*)['"]/g
const PROTOCOL_NAMES = 'src/embed/contract/protocol-names.ts'

/**
 * Writes the declarations of the entry points into `dist`, and those that they import. `entries`
 * has the name of the declaration file for each source.
 */
export function writeDeclarations(
  root: string,
  dist: string,
  entries: Readonly<Record<string, string>>,
): void {
  const emitted = mkdtempSync(join(tmpdir(), 'ottla-types-'))
  try {
    emit(root, Object.keys(entries), emitted)
    const names = new Map(Object.entries(entries))
    // The loop also visits what it adds.
    for (const [source, name] of names) {
      const nameOf = (specifier: string): string => {
        if (specifier === 'ottla') return 'index.d.ts'
        const path = join(dirname(source), specifier).replaceAll('\\', '/')
        if (!/^src\/embed\/[^#]*\.ts$/.test(path)) {
          throw new Error(`the types of ${source} would publish the internal module ${specifier}`)
        }
        if (!names.has(path)) names.set(path, declarationOf(basename(path)))
        return names.get(path)!
      }
      const declared = readFileSync(join(emitted, declarationOf(source)), 'utf8')
      const text = (source === PROTOCOL_NAMES ? withNamesListed(declared) : declared)
        .replace(SPECIFIER, (_, before: string, specifier: string) => {
          return `${before}'./${nameOf(specifier).replace(/\.d\.(m?)ts$/, '.$1js')}'`
        })
        // Compilers refuse it for targets before ES2015.
        .replace(/^ *#private;\r?\n/gm, '')
      writeFileSync(join(dist, name), text)
    }
    if (new Set(names.values()).size < names.size) throw new Error('two declarations have one name')
  } finally {
    rmSync(emitted, { recursive: true })
  }
}

/** Replaces the types that derive from the protocol by unions of their names. */
function withNamesListed(declared: string): string {
  const unionOf = (names: object) => Object.keys(names).map((name) => `\n  | '${name}'`)
  // Only followers send it, and a further name would break programs that list all of them.
  const { OttlaDurableOffsets: _, ...apis } = ApiKey
  return declared
    .replace(/^import .*\r?\n/m, '')
    .replace(/(type ApiName =).*/, `$1${unionOf(apis).join('')}`)
    .replace(/(type ErrorName =).*/, `$1${unionOf(ErrorCode).join('')}`)
}

function declarationOf(path: string): string {
  return path.replace(/\.ts$/, '.d.ts')
}

/** Does not check the types: that is the job of `npm run typecheck`. */
function emit(root: string, sources: readonly string[], outDir: string): void {
  const project = join(outDir, 'tsconfig.json')
  const compilerOptions = {
    noEmit: false,
    noCheck: true,
    incremental: false,
    tsBuildInfoFile: null,
    declaration: true,
    emitDeclarationOnly: true,
    typeRoots: [join(root, 'node_modules/@types')],
    rootDir: root,
    outDir,
  }
  const files = sources.map((source) => join(root, source))
  const settings = { extends: join(root, 'tsconfig.json'), compilerOptions, files, include: [] }
  writeFileSync(project, JSON.stringify(settings))
  const tsc = join(root, 'node_modules/typescript/bin/tsc')
  execFileSync(process.execPath, [tsc, '--project', project], { stdio: 'inherit' })
}
