import { readdirSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { SeededRandom } from '../sim/seeded-random.ts'
import { blownUp, check, oneOf, type Parser, processorUs } from './parser.ts'

const SEED = Number(process.env['OTTLA_TEST_SEED'] ?? 1)
const MUTATIONS = Number(process.env['OTTLA_TEST_RUNS'] ?? 300)
const BLOWN_UP_EVERY = 30
const BLOWN_UP_BYTES = 32 * 1024
/** A busy or slow machine takes more processor time for the same work. */
const SLACK = 5

/** Replaces a slice with nothing, a byte, or a slice of a seed. */
function mutated(input: Buffer, seeds: readonly Buffer[], random: SeededRandom): Buffer {
  const [other, start] = [random.pick(seeds), random.below(input.length)]
  const from = random.below(other.length)
  const put = [Buffer.of(), random.bytes(1), other.subarray(from, from + random.between(1, 12))]
  const end = start + random.pick([0, 1, 1, random.below(12)])
  return Buffer.concat([input.subarray(0, start), random.pick(put), input.subarray(end)])
}

for (const file of readdirSync(new URL('targets', import.meta.url))) {
  const target = file.replace('.ts', '')
  const { parsers }: { parsers: readonly Parser[] } = await import(`./targets/${target}.ts`)

  describe.each(parsers)(`${target}: $name`, (parser) => {
    const passes = (input: Buffer) =>
      check(parser, input, SLACK).catch((cause) => {
        throw new Error(`for ${JSON.stringify(input.toString('latin1', 0, 2000))}`, { cause })
      })

    test('accepts its seeds, and reads or refuses their mutations within the budget', async () => {
      const seeds = parser.seeds.map((seed) => Buffer.from(seed))
      expect(seeds).not.toEqual([])
      for (const seed of seeds) await parser.run(seed)
      for (const finding of parser.findings ?? []) await passes(Buffer.from(finding))
      const random = new SeededRandom(SEED)
      for (let count = 0; count < MUTATIONS; count++) {
        let input: Buffer = random.pick(seeds)
        if (count % BLOWN_UP_EVERY === 0 && !parser.hasNoBudget)
          input = blownUp(input, BLOWN_UP_BYTES, random)
        else {
          do input = mutated(input, seeds, random)
          while (random.oneIn(2))
        }
        await passes(input)
      }
    })
  })
}

describe('a finding is', () => {
  const checking = (run: () => unknown) =>
    check({ name: '', seeds: [], isRefusal: oneOf(RangeError), run }, Buffer.of(1))

  test('an error that is no refusal, or that Node has thrown', async () => {
    const recurse = (): number => recurse() + 1
    expect(await checking(() => Promise.reject(new RangeError('too long')))).toBe(false)
    await expect(checking(() => JSON.parse('{'))).rejects.toThrow(SyntaxError)
    await expect(checking(() => Buffer.of().readInt8())).rejects.toThrow(RangeError)
    await expect(checking(recurse)).rejects.toThrow(RangeError)
  })

  test('too much time', async () => {
    const spin = () => {
      for (const endUs = processorUs() + 60_000; processorUs() < endUs;);
    }
    await expect(checking(spin)).rejects.toThrow('over the budget of time')
  })

  test('too much memory', async () => {
    // Never written to, and larger than any garbage that may be collected meanwhile.
    const kept: Buffer[] = []
    const take = () => kept.push(Buffer.allocUnsafeSlow(2 ** 30))
    await expect(checking(take)).rejects.toThrow('over the budget')
  })
})
