import { execFile } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { parse } from 'yaml'
import { INSTANCE_LIST } from '../instance-list.ts'
import { variablesForNpm } from './pack.ts'

interface Step {
  readonly id?: string
  readonly if?: string
  readonly run?: string
  readonly uses?: string
  readonly with?: Record<string, string>
  readonly env?: Record<string, string>
}

export const ACTION = '.github/actions/setup'

/**
 * Runs the steps of the action in `repository` as a runner does, with a folder for GitHub's cache.
 * `folder` is the job's own. Resolves to the inputs and outputs, by their names in expressions.
 */
export async function runAction(
  repository: string,
  folder: string,
  cache: string,
  variables: Record<string, string> = {},
): Promise<Map<string, string>> {
  mkdirSync(folder, { recursive: true })
  const steps: Step[] = parse(readFileSync(join(repository, ACTION, 'action.yml'), 'utf8')).runs
    .steps
  const values = new Map([['inputs.port', '0']])
  const filled = (texts: Record<string, string> = {}) =>
    Object.fromEntries(
      Object.entries(texts).map(([name, text]) => [
        name,
        text.replace(/\$\{\{ (\S+) \}\}/g, (_, expression) => values.get(expression) ?? ''),
      ]),
    )
  const holds = (condition: string) => {
    const [, name = '', value] = /^(\S+) != '(\w*)'$/.exec(condition) ?? []
    if (value === undefined) throw new Error(`unknown condition: ${condition}`)
    return (values.get(name) ?? '') !== value
  }
  const output = join(folder, 'output')
  for (const step of steps) {
    if (step.if?.split(' && ').every(holds) === false) continue
    writeFileSync(output, '')
    const { path = '', key = '' } = filled(step.with)
    if (step.uses?.startsWith('actions/cache/save@')) {
      cpSync(path, join(cache, key), { recursive: true })
    } else if (step.uses?.startsWith('actions/cache/restore@')) {
      if (!existsSync(join(cache, key))) continue
      cpSync(join(cache, key), path, { recursive: true })
      writeFileSync(output, 'cache-hit=true\n')
    } else {
      const env = {
        ...variablesForNpm(),
        ...INSTANCE_LIST,
        GITHUB_ACTION_PATH: join(repository, ACTION),
        GITHUB_WORKSPACE: folder,
        GITHUB_ENV: join(folder, 'env'),
        GITHUB_PATH: join(folder, 'path'),
        GITHUB_OUTPUT: output,
        RUNNER_TEMP: folder,
        ...variables,
        ...filled(step.env),
      }
      await promisify(execFile)('bash', ['-ec', step.run!], { cwd: folder, env })
    }
    for (const [, name, value] of readFileSync(output, 'utf8').matchAll(/^([\w-]+)=(.*)$/gm)) {
      values.set(`steps.${step.id}.outputs.${name}`, value!)
    }
  }
  return values
}
