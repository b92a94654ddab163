import { deepEqual, ok } from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { check, print } from '../runner/check.ts'
import { requireProgram, shell } from '../runner/toolchains.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { startServer } from '../servers/start-server.ts'
import { until } from '../servers/until.ts'

/** `ottla completion` in the real shells: keys go to a terminal, and the result is what runs. */
const server = await startServer()
const home = mkdtempSync(join(tmpdir(), 'ottla-shells-'))
const [bin, ran] = [join(home, 'bin'), join(home, 'ran')]
const env = {
  PATH: `${bin}:${process.env['PATH']}`,
  ...{ HOME: home, TERM: 'xterm', LANG: 'C.UTF-8', KAFKA_BROKERS: server.address },
}
const ottla = (...args: string[]) => execFileSync(process.execPath, [ottlaMain, ...args], { env })

const ODD = `odd $(touch gotten) \`touch gotten\` 'a' "b" \\ !! *;&|<>#~{x,y}[z]%é'`
ottla('topic', 'create', 'orders', 'payments')
for (const group of [ODD, 'team:a=b c', 'two a', 'two$b']) {
  ottla('group', 'seek', group, '--to', 'start', '-t', 'orders')
}
writeFileSync(join(home, 'my schema.avsc'), '"string"')
ottla('schema', 'register', 'orders-value', join(home, 'my schema.avsc'))
mkdirSync(bin)
const program = `#!/bin/sh
[ "$1" = completion ] && exec "${process.execPath}" "${ottlaMain}" "$@"
printf '%s\\n' "$@" > "${ran}.new" && mv "${ran}.new" "${ran}"
`
writeFileSync(join(bin, 'ottla'), program, { mode: 0o755 })

/** What is typed after `ottla`, and the arguments that it then gets. */
const CASES: readonly (readonly [string, ...string[]])[] = [
  ['top\tdesc\tord\tpay\t', 'topic', 'describe', 'orders', 'payments'],
  ['cluster dr\t1 --dry\t', 'cluster', 'drain', '1', '--dry-run'],
  ['serve --log-l\twa\t', 'serve', '--log-level', 'warn'],
  ['consume --output=j\t', 'consume', '--output=json'],
  ['topic alter x -c retention.m\t7d', 'topic', 'alter', 'x', '-c', 'retention.ms=7d'],
  ['schema check ord\tmy\t', 'schema', 'check', 'orders-value', 'my schema.avsc'],
  ['consume --command-config=my\t', 'consume', '--command-config=my schema.avsc'],
  ['topic describe my\t', 'topic', 'describe', 'my'],
  ['group describe od\t', 'group', 'describe', ODD],
  ["group describe 'od\t", 'group', 'describe', ODD],
  ['group describe "od\t', 'group', 'describe', ODD],
  ['group describe team:a=\t', 'group', 'describe', 'team:a=b c'],
  ['group describe two\\ \t', 'group', 'describe', 'two a'],
  ['consume -b 127.0.0.1:1 ord\t', 'consume', '-b', '127.0.0.1:1', 'ord'],
]

const SHELLS = [
  ['bash', '--norc', 'eval "$(ottla completion bash)"'],
  ['zsh', '-f', 'autoload compinit; compinit -u; eval "$(ottla completion zsh)"'],
  ['fish', '--no-config', 'ottla completion fish | source'],
] as const

print({ client: 'completion in bash, zsh and fish', version: '' })
for (const [name, withoutSettings, setUp] of SHELLS) {
  const line = `stty cols 200 rows 50; exec ${shell(name)} ${withoutSettings} -i`
  const terminal = spawn(requireProgram('script'), ['-qc', line, '/dev/null'], { cwd: home, env })
  let screen = ''
  terminal.stdout.on('data', (chunk) => {
    screen += chunk
    // From version 4.1 on, fish waits until the terminal has said what it is.
    if (/\[0?c/.test(String(chunk))) terminal.stdin.write('\x1b[?62c')
  })
  const enter = async (keys: string) => {
    rmSync(ran, { force: true })
    terminal.stdin.write(`${keys}\r`)
    await until(`${name} runs ${keys}`, () => existsSync(ran), 15_000).catch((error: Error) => {
      terminal.stdin.write('\x03')
      throw new Error(`${error.message}\n${JSON.stringify(screen.slice(-600))}`)
    })
    return readFileSync(ran, 'utf8').split('\n').slice(0, -1)
  }
  await enter(`${setUp}; ottla ready`)
  for (const [keys, ...expected] of CASES) {
    await check('admin', `${name}: ottla ${keys.replaceAll('\t', '<Tab>')}`, async () => {
      deepEqual(await enter(`ottla ${keys}`), expected)
      ok(!existsSync(join(home, 'gotten')), 'a name was run as a command')
    })
  }
  terminal.kill('SIGKILL')
  await once(terminal, 'exit')
}

await server.dispose()
rmSync(home, { recursive: true, force: true, maxRetries: 5 })
