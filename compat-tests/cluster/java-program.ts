import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { clientJars, compatFolder, kafkaVersion } from '../runner/toolchains.ts'

/** Runs a Java source file of this folder with the Java client, and passes on each printed line. */
export function startJava(file: string, parameters: string[], onLine: (line: string) => void) {
  const jars = join(clientJars(kafkaVersion), '*')
  const source = join(compatFolder, 'cluster', file)
  const child = spawn(
    'java',
    ['-Xmx256m', '-XX:TieredStopAtLevel=1', '-cp', jars, source, ...parameters],
    {
      stdio: ['pipe', 'pipe', 'inherit'],
    },
  )
  createInterface({ input: child.stdout }).on('line', onLine)
  return child
}
