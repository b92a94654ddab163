import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { download } from '../runner/download.ts'
import {
  compatFolder,
  copyJars,
  installOnce,
  pythonWith,
  requireProgram,
} from '../runner/toolchains.ts'

export const javaSdkVersion = '2.61.10'
export const kclVersion = '3.5.4'
const BOTO3 = 'boto3==1.45.15'

export const boto3 = () => pythonWith('boto3', [BOTO3])

/** KCL keeps its leases in DynamoDB. */
export const moto = () =>
  pythonWith('moto', [BOTO3, 'moto[dynamodb]==5.2.7', 'flask==3.1.3', 'flask-cors==6.1.0'])

/** Returns the class path of the SDK for Java and `SdkChecks.java`. */
export const javaSdkClassPath = () =>
  classPath('SdkChecks', 'software.amazon.awssdk', 'kinesis', javaSdkVersion)

/** Returns the class path of the Kinesis Client Library and `KclWorker.java`. */
export const kclClassPath = () =>
  classPath('KclWorker', 'software.amazon.kinesis', 'amazon-kinesis-client', kclVersion)

function classPath(program: string, group: string, artifact: string, version: string): string {
  requireProgram('javac')
  const define = Object.entries({ group, artifact, version }).map(
    ([name, value]) => `-Dclient.${name}=${value}`,
  )
  const folder = installOnce(`${artifact}-${version}`, (target) =>
    copyJars('../kinesis/pom.xml', target, define),
  )
  const jars = join(folder, '*')
  const source = join(compatFolder, `kinesis/${program}.java`)
  const hash = createHash('sha256').update(readFileSync(source)).digest('hex').slice(0, 12)
  const classes = installOnce(`kinesis-${program}-${hash}`, (target) => {
    execFileSync('javac', ['-nowarn', '-proc:none', '-d', target, '-cp', jars, source])
  })
  return `${classes}:${jars}`
}

/** Returns the folder with the modules of kinesalite and kinesis-local, for the benchmark. */
export function kinesisEmulators(): string {
  const packages = ['kinesalite@3.3.3', 'kinesis-local@0.6.2']
  const folder = installOnce(packages.join('-'), (target) => {
    writeFileSync(join(target, 'package.json'), '{ "private": true }\n')
    const quiet = ['--loglevel=error', '--ignore-scripts', '--no-audit', '--no-fund']
    download('npm', ['install', ...quiet, ...packages], target)
  })
  return join(folder, 'node_modules')
}
