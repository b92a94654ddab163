import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { buildBatch } from '../../src/records/build.ts'
import { type Machines, ORDERS, threeNodes } from './machines.ts'

const IN_FLIGHT = 5
/** `RETRY_SEEDS=200` runs more. */
const SEEDS = Array.from({ length: Number(process.env.RETRY_SEEDS ?? 6) }, (_, at) => at + 1)

/**
 * Keeps five batches in flight, and repeats each until it is acknowledged. Resolves to the values and
 * to the errors after which librdkafka would raise its epoch, and could store a record twice.
 */
async function produce(run: Machines, isOver: () => boolean) {
  const [values, resets] = [[] as string[], [] as number[]]
  let waiting: Buffer[] = []
  while (!isOver() || waiting.length > 0) {
    while (!isOver() && waiting.length < IN_FLIGHT) {
      const producer = { producerId: 7, producerEpoch: 0, baseSequence: values.length }
      values.push(`v${values.length}_`)
      const records = [{ key: null, value: Buffer.from(`<<${values.at(-1)}>>`) }]
      waiting.push(buildBatch({ records, timestampMs: 0, ...producer }))
    }
    const sends = waiting.map((batch) =>
      run.client.produce(ORDERS, -1, Buffer.from(batch)).catch(() => undefined),
    )
    const codes = (await Promise.all(sends)).map((answer) => answer?.errorCode)
    const first = codes.findIndex((code) => code !== ErrorCode.NONE)
    if (
      codes[first] === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER ||
      codes[first] === ErrorCode.UNKNOWN_PRODUCER_ID
    ) {
      resets.push(codes[first])
      break
    }
    waiting = first === -1 ? [] : waiting.slice(first)
    await run.world.sleep(first === -1 ? run.world.random.below(30) : 100)
  }
  return { values, resets }
}

it.each(SEEDS)(
  'seed %i: a retry across a power cut of one node and then of all is stored once, also if the leader goes on without comparing',
  async (seed) => {
    const settings = {
      'ottla.unclean.recovery.timeout.ms': '1000',
      'broker.session.timeout.ms': '2000',
    }
    const run = await threeNodes({ seed, voters: 3, replicas: [0, 1, 2], settings })
    const { random } = run.world
    let isOver = false
    const producing = produce(run, () => isOver)
    await run.pass(random.between(10, 300))
    const first = random.below(3)
    run.cutPower(first)
    await run.pass(random.pick([5, 200, 3_000]))
    if (random.oneIn(2)) await run.start(first)
    await run.pass(random.between(1, 300))
    run.cutPower(0, 1, 2)
    const late = random.below(3)
    await run.start(...[0, 1, 2].filter((id) => id !== late))
    await run.pass(6_000)
    await run.start(late)
    await run.whole()
    isOver = true
    const { values, resets } = await run.finish(producing)
    expect([resets, await run.read()]).toEqual([[], values.join('')])
    const lines = run.nodes.flatMap(({ logger }) => logger.lines)
    expect(lines.some((line) => line.includes('goes on without having compared'))).toBe(true)
  },
)
