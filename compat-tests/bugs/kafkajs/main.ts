/** Runs the tests that standard input names, all at once. `../workers.ts` describes the lines. */
import { createInterface } from 'node:readline'
import { Test } from './testing.ts'

async function run(name: string, variant: string, brokers: string): Promise<string> {
  const test = new Test(name, brokers, variant === 'mended')
  try {
    const application: { default(test: Test): Promise<void> } = await import(`./${name}.ts`)
    await application.default(test).finally(() => test.close())
    return 'passed'
  } catch (error) {
    process.exitCode = 1
    return `${error}`.replace(/\s+/g, ' ')
  }
}

createInterface({ input: process.stdin }).on('line', async (line) => {
  const [id, name = '', variant = '', brokers = process.env['KAFKA_BROKERS']!] = line.split(' ')
  process.stdout.write(`= ${id} ${await run(name, variant, brokers)}\n`)
})
