// Installations from a git URL that build nothing, and must say why. `compat-tests/install git`
// is the one with npm, which builds the package in minutes.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { Command, run } from '../runner/command.ts'
import { compatFolder } from '../runner/toolchains.ts'
import { freePort } from '../servers/readiness.ts'
import { until } from '../servers/until.ts'
import {
  BUN,
  type Installer,
  outputOf,
  PLUG_N_PLAY,
  PNPM,
  Project,
  type Words,
} from './installers.ts'
import { tool } from './toolchain.ts'

const NOT_BUILT = /Ottla is not built.*install the \.tgz file/s

async function assertFails(project: Project, words: Words, message: RegExp): Promise<void> {
  const finished = await project.start(words).finish()
  assert.match(outputOf(finished), message)
  assert.notEqual(finished.code, 0)
}

/** Makes a project in `folder` that depends on a clone of the last commit, which is there too. */
async function projectIn(folder: string, installer: Installer, base = `git+file://${folder}`) {
  const checkout = `file://${join(compatFolder, '..')}`
  await run('git', ['clone', '--bare', '--depth=1', checkout, join(folder, 'ottla.git')])
  const dependencies = { ottla: `${base}/ottla.git` }
  return new Project(join(folder, 'shop'), installer, { dependencies })
}

export const fromGit: Readonly<Record<string, (folder: string) => Promise<void>>> = {
  async 'with Bun, the command, the library and the script say what to do'(folder) {
    const project = await projectIn(folder, BUN)
    await project.run(BUN.install())
    await assertFails(project, [...BUN.exec(), 'ottla', '--version'], NOT_BUILT)
    await assertFails(project, [...BUN.node(), 'program.mjs'], NOT_BUILT)
    await assertFails(project, [tool('bun'), '--no-install', 'program.mjs'], NOT_BUILT)
    await assertFails(project, [tool('bun'), 'pm', 'trust', 'ottla'], NOT_BUILT)
  },

  async 'pnpm names the setting that allows the build'(folder) {
    await assertFails(await projectIn(folder, PNPM), PNPM.install(), /allowBuilds/)
  },

  // Yarn takes no URL without a host, so git serves the clone.
  async 'Yarn names the setting that allows the repository'(folder) {
    const port = await freePort()
    const project = await projectIn(folder, PLUG_N_PLAY, `git://127.0.0.1:${port}`)
    const options = ['--listen=127.0.0.1', `--port=${port}`, `--base-path=${folder}`]
    const daemon = new Command('git', ['daemon', '--verbose', '--export-all', ...options], {
      isGroup: true,
    })
    try {
      await until('git listens', () => daemon.complaints.includes('Ready'))
      await assertFails(project, PLUG_N_PLAY.install(), /approvedGitRepositories/)
    } finally {
      await daemon.end()
    }
  },
}
