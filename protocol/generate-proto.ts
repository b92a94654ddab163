import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const here = fileURLToPath(new URL('.', import.meta.url))
const generated = join(here, 'generated', 'proto')

const options = [
  '--target=static-module',
  '--wrap=esm',
  '--es6',
  '--dts',
  '--dependency=protobufjs/minimal.js',
  '--force-number',
  '--no-create',
  '--no-verify',
  '--no-convert',
  '--no-delimited',
  '--no-typeurl',
  '--no-service',
]

/** Each file needs its own root: modules with a common root overwrite each other's namespaces. */
const rootOption = (name: string) => `--root=ottla-${name}`

/**
 * Generates <name>.js and <name>.d.ts in generated/proto from <name>.proto. Skipped if nothing has
 * changed, because starting pbjs takes longer than the rest of the generation.
 */
export function generateProto(name: string): void {
  const require = createRequire(import.meta.url)
  const packagePath = require.resolve('protobufjs-cli/package.json')
  const source = join(here, `${name}.proto`)
  const code = join(generated, `${name}.js`)
  const types = join(generated, `${name}.d.ts`)
  const stamp = `// ${fingerprint(name, source, readFileSync(packagePath, 'utf8'))}\n`
  if (existsSync(types) && existsSync(code) && readFileSync(code, 'utf8').startsWith(stamp)) return
  mkdirSync(generated, { recursive: true })
  const temporary = join(generated, `${name}-${process.pid}`)
  execFileSync(
    process.execPath,
    [
      join(packagePath, '../bin/pbjs'),
      ...options,
      rootOption(name),
      `--out=${temporary}.js`,
      source,
    ],
    { stdio: ['ignore', 'ignore', 'inherit'] },
  )
  writeFileSync(
    `${temporary}.js`,
    stamp + builtOnDemand(readFileSync(`${temporary}.js`, 'utf8'), name),
  )
  renameSync(`${temporary}.d.ts`, types)
  renameSync(`${temporary}.js`, code)
}

/**
 * Rewrites the output of pbjs so that its classes are created on first use, which saves time and
 * memory. Most brokers never talk to other nodes or receive metrics of clients.
 */
function builtOnDemand(code: string, name: string): string {
  const [before, classes, after] = code.split(
    /^export const ottla = \$root\.ottla = |^(?=export \{$)/m,
  )
  if (after === undefined) throw new Error(`pbjs has changed the layout of ${name}.js`)
  return `${before}
const build = () => $root.ottla ??= ${classes}
export const ottla = { get ${name}() { return build().${name}; } };

${after}`
}

function fingerprint(name: string, source: string, packageText: string): string {
  return createHash('sha256')
    .update(readFileSync(source))
    .update([...options, rootOption(name), builtOnDemand].join(' '))
    .update(packageText)
    .digest('hex')
}
