/**
 * npx tsx bench/registry-versions.ts [VERSIONS] Registers this many versions of one subject, and ten
 * times as many, each in a new broker, and deletes the subject. Prints the time, the processor time
 * of the broker and its workers, and their ratios, which are 10 if the cost is linear. Linux only.
 */
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { printLine, processorMs } from './measuring.ts'
import { stopped } from './processes.ts'

const MAIN = fileURLToPath(new URL('../dist/main.js', import.meta.url))
const SERVE = ['serve', '--memory', '--host=127.0.0.1', '--port=0']

async function send(method: string, url: string, content?: object): Promise<void> {
  const response = await fetch(url, { method, body: content ? JSON.stringify(content) : null })
  const text = await response.text()
  if (!response.ok) throw new Error(`${method} ${url}: ${text}`)
}

async function measure(versions: number) {
  const broker = spawn(process.execPath, [MAIN, ...SERVE, '--set=ottla.schema.registry.port=0'])
  const timed = async (step: string, work: () => Promise<void>) => {
    const [startMs, usedMs] = [performance.now(), processorMs(broker.pid ?? 0)]
    await work()
    const ms = Math.round(performance.now() - startMs)
    const cpuMs = Math.round(processorMs(broker.pid ?? 0) - usedMs)
    printLine({ step, versions, ms, cpuMs })
    return { ms, cpuMs }
  }
  try {
    const url = await new Promise<string>((resolve, reject) => {
      broker.on('exit', () => reject(new Error('the broker has ended')))
      for (const input of [broker.stdout, broker.stderr]) {
        createInterface({ input }).on('line', (line) => {
          if (line.includes('"msg":"ready"')) resolve(JSON.parse(line).schemaRegistry)
        })
      }
    })
    // The topic and the worker are made once.
    await send('POST', `${url}/subjects/first/versions`, { schema: '"int"' })
    const registered = await timed('register', async () => {
      for (let at = 0; at < versions; at++) {
        const fields = [{ name: `field${at}`, type: ['null', 'string'], default: null }]
        const schema = JSON.stringify({ type: 'record', name: 'R', fields })
        await send('POST', `${url}/subjects/s/versions`, { schema })
      }
    })
    await timed('delete', () => send('DELETE', `${url}/subjects/s`))
    await timed('delete permanently', () => send('DELETE', `${url}/subjects/s?permanent=true`))
    return registered
  } finally {
    await stopped(broker)
  }
}

const versions = Number(process.argv[2] ?? 1_000)
const [few, many] = [await measure(versions), await measure(10 * versions)]
printLine({
  ratio: (many.ms / few.ms).toFixed(1),
  cpuRatio: (many.cpuMs / few.cpuMs).toFixed(1),
})
