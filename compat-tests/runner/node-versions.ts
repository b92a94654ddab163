// The versions of Node on which suites and benchmarks run.
import { delimiter, dirname, join } from 'node:path'
import type { Program } from './suite.ts'
import { newestTools, nodeOf, npmSetting } from './toolchains.ts'

/** The container image has this one. */
export const SHIPPED_NODE = 26

const FOLDERS = {
  20: () => dirname(nodeOf('20.20.2')),
  22: () => dirname(nodeOf('22.24.0')),
  24: () => dirname(nodeOf('24.21.0')),
  26: newestTools,
}

export const runningNode = (): number => Number.parseInt(process.versions.node, 10)

/** Makes a program, and all that it starts, run on that version, which is downloaded. */
export const onNode =
  (major: keyof typeof FOLDERS) =>
  ({ command, parameters, environment }: Program): Program => {
    const folder = FOLDERS[major]()
    return {
      command: command === process.execPath ? join(folder, 'node') : command,
      parameters,
      environment: {
        ...environment,
        PATH: `${folder}${delimiter}${process.env['PATH']}`,
        // npm looks for the settings of the machine beside the Node that runs it.
        npm_config_globalconfig: npmSetting('globalconfig'),
      },
    }
  }
