// shell-checks.ts TITLE COMMAND…
// A suite in which each command of the shell is a check, which passes if its exit code is 0.
import { spawnSync } from 'node:child_process'
import { print } from './check.ts'

const [title = '', ...commands] = process.argv.slice(2)
print({ client: title, version: '' })
for (const command of commands) {
  const options = { encoding: 'utf8', maxBuffer: 1 << 26 } as const
  const { status, stdout } = spawnSync('sh', ['-c', `exec 2>&1; ${command}`], options)
  print({ area: 'command', test: command, passed: status === 0, message: stdout })
}
