// What users and their scanners learn about the packages inside the bundles, which `npm ls` and
// `npm sbom` cannot see.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

export interface Manifest {
  readonly name: string
  readonly version: string
  readonly license?: string
  readonly description?: string
}

export interface BundledPackage extends Manifest {
  readonly folder: string
}

/**
 * Returns the packages to which these files belong, ordered by name. The paths are relative to
 * `root`, as the bundler has them.
 */
export function packagesOf(root: string, files: readonly string[]): BundledPackage[] {
  const folders = files.flatMap(
    (path) => /^[^:]*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? [],
  )
  const packages = new Map<string, BundledPackage>()
  for (const folder of new Set(folders.map((each) => join(root, each)))) {
    const manifest: Manifest = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
    packages.set(`${manifest.name} ${manifest.version}`, { ...manifest, folder })
  }
  return [...packages.keys()].sort().map((key) => packages.get(key)!)
}

/**
 * Returns the licenses, which have to be distributed with the code. `notices` has those that a
 * package lacks. A text that several packages have stands once, below all their names.
 */
export function licensesOf(packages: readonly BundledPackage[], notices: string): string {
  const namesByText = new Map<string, string>()
  for (const { name, version, folder } of packages) {
    // Some parts of the AWS SDK lack the file that the others have.
    const shared = name.startsWith('@aws-sdk/') ? licenseIn(join(folder, '../core')) : undefined
    const path = licenseIn(folder) ?? shared ?? join(notices, `${name.split('/').at(-1)}.txt`)
    if (!existsSync(path)) throw new Error(`${name} has no license file: write ${path}`)
    const text = readFileSync(path, 'utf8').trim()
    namesByText.set(text, `${namesByText.get(text) ?? ''}${name} ${version}\n`)
  }
  const texts = [...namesByText].map(([text, names]) => `${names}\n${text}\n`)
  return texts.join(`\n${'-'.repeat(80)}\n\n`)
}

function licenseIn(folder: string): string | undefined {
  const file = readdirSync(folder).find((each) => /^licen[cs]e/i.test(each))
  return file === undefined ? undefined : join(folder, file)
}

/**
 * Returns a CycloneDX document. It has no time and no serial number, so that equal builds are
 * equal.
 */
export function sbomOf(product: Manifest, packages: readonly Manifest[]): object {
  return {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component: componentOf(product, 'application') },
    components: packages.map((each) => componentOf(each, 'library')),
    dependencies: [{ ref: purlOf(product), dependsOn: packages.map(purlOf) }],
  }
}

function componentOf(manifest: Manifest, type: 'application' | 'library'): object {
  const { name, version, license, description } = manifest
  const purl = purlOf(manifest)
  const licenses = license === undefined ? undefined : [{ expression: license }]
  return { type, 'bom-ref': purl, name, version, description, purl, licenses }
}

function purlOf({ name, version }: Manifest): string {
  return `pkg:npm/${name.replace('@', '%40')}@${version}`
}
