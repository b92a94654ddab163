'use strict'
// This folder has the command and the main export of the package. Unlike dist/, it is in the
// repository, so it can explain an installation from git that has built nothing.
module.exports = `Ottla is not built: its folder dist/ is missing.
An installation from git must install Ottla's development dependencies and run its scripts.
Bun does not do that, and no installer does with --ignore-scripts.
Run "npm ci" and "npm pack" in a clone of Ottla, and install the .tgz file instead.`

// The script "postprepare" runs this file first, and ends here if the tools of the build are missing.
// `npm ci` and an installation from git run it just as they would run "prepare". But of a script with
// that name, npm warns everyone who installs the packed file.
if (require.main === module) {
  try {
    require.resolve('tsx')
  } catch {
    console.error(module.exports)
    process.exitCode = 1
  }
}
