import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { compatFolder, copyJars, installOnce, requireProgram } from '../runner/toolchains.ts'

export const flinkVersion = '2.3.0'
const connectorVersion = '5.1.0-2.3'

/** Returns the class path of Flink SQL, its Kafka connector and `Scripts.java`. */
export function flinkClassPath(): string {
  requireProgram('javac')
  const define = [`-Dflink.version=${flinkVersion}`, `-Dconnector.version=${connectorVersion}`]
  const folder = installOnce(`flink-sql-${flinkVersion}`, (target) =>
    copyJars('flink-pom.xml', target, define),
  )
  const jars = join(folder, '*')
  const source = join(compatFolder, 'flink/Scripts.java')
  const hash = createHash('sha256').update(readFileSync(source)).digest('hex').slice(0, 12)
  const classes = installOnce(`flink-scripts-${hash}`, (target) => {
    execFileSync('javac', ['-nowarn', '-proc:none', '-d', target, '-cp', jars, source])
  })
  return `${classes}:${jars}`
}
