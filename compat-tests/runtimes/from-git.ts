// Installations from a git URL. Each one works, or fails and says what to do.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Command, run } from '../runner/command.ts'
import { compatFolder, npmSetting } from '../runner/toolchains.ts'
import { freePort } from '../servers/readiness.ts'
import { until } from '../servers/until.ts'
import {
  BUN,
  type Installer,
  NPM,
  outputOf,
  PLUG_N_PLAY,
  PNPM,
  Project,
  type Words,
} from './installers.ts'
import { tool } from './toolchain.ts'

const IS_NPM_12 = Number.parseInt(npmSetting('npm-version'), 10) >= 12
const NOT_BUILT = /Ottla is not built.*install the \.tgz file/s

async function assertFails(project: Project, words: Words, message: RegExp): Promise<void> {
  const finished = await project.start(words).finish()
  assert.match(outputOf(finished), message)
  assert.notEqual(finished.code, 0)
}

async function assertRuns(project: Project, ottla: Words): Promise<void> {
  const produce = [...ottla, 'produce', 'orders', '--value=tea']
  assert.match(await project.run([...ottla, 'run', '--', ...produce]), /sent 1 record/)
}

/** Makes a project in `folder` that depends on a clone of the last commit, which is there too. */
async function projectIn(folder: string, installer: Installer, base = `git+file://${folder}`) {
  const checkout = `file://${join(compatFolder, '..')}`
  await run('git', ['clone', '--bare', '--depth=1', checkout, join(folder, 'ottla.git')])
  const dependencies = { ottla: `${base}/ottla.git` }
  return new Project(join(folder, 'shop'), installer, { dependencies })
}

export const fromGit: Readonly<Record<string, (folder: string) => Promise<void>>> = {
  async 'npm installs it in a project'(folder) {
    const project = await projectIn(folder, NPM)
    if (IS_NPM_12) await assertFails(project, NPM.install(), /EALLOWGIT/)
    await project.run([...NPM.install(), '--allow-git=root'])
    await assertRuns(project, [...NPM.exec(), 'ottla'])
  },

  async 'npm install --global works, or names the command that does'(folder) {
    const project = await projectIn(folder, NPM)
    const rest = ['--prefer-offline', `--prefix=${folder}/global`, `git+file://${folder}/ottla.git`]
    const command = 'npm install --global --install-links --allow-git=root'
    assert.ok(readFileSync(join(compatFolder, '../docs/runtimes.md'), 'utf8').includes(command))
    // npm 12 still links to its temporary clone with the second spelling.
    for (const flag of IS_NPM_12 ? ['--location=global'] : ['--global', '--location=global']) {
      await assertFails(
        project,
        ['npm', 'install', flag, '--allow-git=root', ...rest],
        new RegExp(command),
      )
    }
    await project.run(['env', ...command.split(' '), ...rest])
    await assertRuns(project, [join(folder, 'global/bin/ottla')])
  },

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
