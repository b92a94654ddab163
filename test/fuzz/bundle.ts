/** Bundles a target for the fuzzer, which cannot load TypeScript: node bundle.ts TARGET FOLDER */
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { build, type Plugin } from 'esbuild'

const [target, folder] = process.argv.slice(2)

/** Modules find files beside their sources. */
const sourceUrls: Plugin = {
  name: 'source-urls',
  setup: (bundler) =>
    bundler.onLoad({ filter: /\.ts$/ }, ({ path }) => {
      const url = JSON.stringify(pathToFileURL(path))
      return {
        contents: readFileSync(path, 'utf8').replaceAll('import.meta.url', url),
        loader: 'ts',
      }
    }),
}

await build({
  entryPoints: { plain: `test/fuzz/targets/${target}.ts`, guided: 'test/fuzz/guided.ts' },
  outdir: folder!,
  outExtension: { '.js': '.mjs' },
  bundle: true,
  platform: 'node',
  format: 'esm',
  packages: 'external',
  plugins: [sourceUrls],
  logLevel: 'error',
})
copyFileSync(`${folder}/plain.mjs`, `${folder}/covered.mjs`)
writeFileSync(
  `${folder}/main.mjs`,
  `import { parsers as covered } from './covered.mjs'
import { fuzzerOf } from './guided.mjs'
import { parsers } from './plain.mjs'
export const fuzz = fuzzerOf(parsers, covered, ${JSON.stringify(folder)})
`,
)
