/** What the fuzzer calls. The first byte of an input chooses among the parsers of the target. */
import { appendFileSync, writeFileSync } from 'node:fs'
import { SeededRandom } from '../sim/seeded-random.ts'
import { accepts, blownUp, check, type Parser, processorUs } from './parser.ts'

const BLOWN_UP_BYTES = 128 * 1024
/** The part of the time that goes to inputs that are blown up. */
const BLOWN_UP_SHARE = 1 / 3
const FILES_PER_FINDING = 3

/**
 * `covered` are the same parsers, instrumented. They guide the fuzzer, and are too slow to be
 * measured. A finding is written to the folder, and the run goes on.
 */
export function fuzzerOf(parsers: readonly Parser[], covered: readonly Parser[], folder: string) {
  for (const [index, { seeds }] of parsers.entries()) {
    for (const [number, seed] of seeds.entries()) {
      const input = Buffer.concat([Buffer.of(index), Buffer.from(seed)])
      writeFileSync(`${folder}/corpus/seed-${index}-${number}`, input)
    }
  }
  // Most inputs end in an error, whose stack is most of their cost.
  Error.stackTraceLimit = 4
  const counts = new Map<string, number>()
  const passes = async (parser: Parser, input: Buffer) => {
    try {
      await check(parser, input)
      return true
    } catch (error) {
      const [message, ...lines] = `${error instanceof Error ? error.stack : error}`.split('\n')
      const calls = lines.filter((line) => line.startsWith('    at '))
      const kind = `${parser.name} ${message!.replace(/\d+/g, '').slice(0, 40)} ${calls[0]}`
      counts.set(kind, (counts.get(kind) ?? 0) + 1)
      if (counts.get(kind)! > FILES_PER_FINDING) return false
      const file = `${folder}/findings/${process.pid}-${processorUs()}`
      writeFileSync(file, input)
      const report = [`${file} (${parser.name})`, message!.slice(0, 300), ...calls]
      appendFileSync(`${folder}/findings/list`, `${report.join('\n')}\n`)
      return false
    }
  }
  const random = new SeededRandom(process.pid)
  const startUs = processorUs()
  let blownUpUs = 0
  return async (data: Buffer) => {
    const index = (data[0] ?? 0) % parsers.length
    const input = data.subarray(1)
    if (!(await passes(parsers[index]!, input))) return
    const isAccepted = await accepts(covered[index]!, input)
    if (parsers[index]!.hasNoBudget) return
    const nowUs = processorUs()
    // Most inputs are refused at their first bytes, and would use up the share.
    if (blownUpUs > BLOWN_UP_SHARE * (nowUs - startUs) || !(isAccepted || random.oneIn(10))) return
    const large = blownUp(input, BLOWN_UP_BYTES, random)
    // The fuzzer knows only the small input if this one ends the process.
    writeFileSync(`${folder}/last-blown-up`, Buffer.concat([Buffer.of(index), large]))
    await passes(parsers[index]!, large)
    blownUpUs += processorUs() - nowUs
  }
}
