'use strict'
// This folder has the command and the main export of the package. Unlike dist/, it is in the
// repository, so it can explain an installation from git that has built nothing.
module.exports = `Ottla is not built: its folder dist/ is missing.
An installation from git must install Ottla's development dependencies and run its scripts.
Bun does not do that, and no installer does with --ignore-scripts.
Install a tag release-VERSION, which is built. Or run "npm ci" and "npm pack" in a clone of Ottla,
and install the .tgz file instead.`
