'use strict'
// The script "prepare", which npm runs for `npm ci`, `npm pack` and an installation from git. It
// leaves a current build in dist/, or fails and says what to do.
const { execSync } = require('node:child_process')
const { existsSync, readdirSync, statSync } = require('node:fs')
const { join } = require('node:path')

const NEEDS_INSTALL_LINKS = `This way, npm would link the command to a folder without a build of Ottla.
Repeat the installation with these options, followed by the same URL or folder:
  npm install --global --install-links --allow-git=root`

const NEEDS_TOOLS = `Ottla cannot be built, because npm has left out its development dependencies.
It does so with NODE_ENV=production or --omit=dev. Repeat the command with --include=dev.`

/** Standard output stays empty, since `npm pack` prints the name of its file there. */
function npm(words, root) {
  // A global installation and `npm pack --dry-run` pass their options on through variables.
  const options = '--global=false --location=project --dry-run=false'
  execSync(`npm ${words} ${options}`, { cwd: root, stdio: ['ignore', 2, 2] })
}

/** Builds unless dist/ is newer than all sources. The time of a folder shows a deleted file. */
function buildIfOutdated(root) {
  const changedMs = (path) => statSync(join(root, path), { throwIfNoEntry: false })?.mtimeMs ?? 0
  const builtMs = changedMs('dist/package.json')
  const inputs = ['src', 'protocol', 'scripts'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true }).map((path) => `${folder}/${path}`),
  )
  inputs.push('package.json', 'tsconfig.json', 'node_modules/.package-lock.json')
  const isNewer = (path) => !/^protocol\/generated|\.md$/.test(path) && changedMs(path) > builtMs
  if (inputs.some(isNewer)) npm('run build --silent', root)
}

function hasTools() {
  return require.resolve.paths('esbuild').some((folder) => existsSync(join(folder, 'esbuild')))
}

/** Returns the reason if there can be no build. */
function prepare(root, variables) {
  require('./node-version.js')
  const { npm_config_global, npm_config_location, npm_config_install_links, NODE_ENV } = variables
  // The packed package has no sources.
  if (!existsSync(join(root, 'src'))) {
    return existsSync(join(root, 'dist/main.js')) ? undefined : require('./not-built.js')
  }
  const isGlobal = npm_config_global === 'true' || npm_config_location === 'global'
  if (isGlobal && !existsSync(join(root, 'node_modules/esbuild'))) {
    // For a git URL, npm 11 installs its temporary clone globally, and not its dependencies.
    // Without --install-links it leaves a link to that clone, which it then deletes.
    if (npm_config_install_links !== 'true') return NEEDS_INSTALL_LINKS
    npm('ci --ignore-scripts --include=dev --include=optional --prefix=.', root)
  }
  // npm sets this value for --omit=dev too.
  if (!hasTools()) return NODE_ENV === 'production' ? NEEDS_TOOLS : require('./not-built.js')
  buildIfOutdated(root)
}

module.exports = { buildIfOutdated }

if (require.main === module) {
  const reason = prepare(join(__dirname, '../..'), process.env)
  if (reason !== undefined) {
    console.error(reason)
    process.exitCode = 1
  }
}
