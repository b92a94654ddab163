import { describe, expect, it, onTestFinished } from 'vitest'
import { ErrorCode, KafkaError } from '#protocol'
import { areTooMany, inChunks } from '../../../../src/broker/api/in-chunks.ts'
import { NodeClock } from '../../../../src/env/node/clock.ts'

const clock = new NodeClock()
const controller = { openBatch: async () => () => undefined }
const changesOf = (count: number, size = 1) =>
  Array.from({ length: count }, (_, index) => ({ key: `t-${index}`, size }))
type Piece = ReturnType<typeof changesOf>
const done = async (piece: Readonly<Piece>) => piece.map(({ key }) => key)
const failed = (_change: unknown, { code }: KafkaError) => `error ${code}`

async function pieceSizes(changes: Piece, whole = false): Promise<number[]> {
  const sizes: number[] = []
  const change = (piece: Readonly<Piece>) => {
    sizes.push(piece.length)
    return done(piece)
  }
  const results = await inChunks({ clock, controller, whole }, changes, change, failed)
  expect(results).toEqual(changes.map(({ key }) => key))
  return sizes
}

describe('a long list of changes', () => {
  it('is carried out in pieces, by the number of partitions', async () => {
    expect(await pieceSizes(changesOf(250))).toEqual([250])
    expect(await pieceSizes(changesOf(600))).toEqual([250, 250, 100])
    expect(await pieceSizes(changesOf(10, 100))).toEqual([3, 3, 3, 1])
  })

  it('stays in one piece if the controller has to see all of it', async () => {
    expect(await pieceSizes([...changesOf(600), { key: 't-0', size: 1 }])).toEqual([601])
    expect(await pieceSizes(changesOf(10_001))).toEqual([10_001])
    expect(await pieceSizes(changesOf(600), true)).toEqual([600])
    expect(await pieceSizes([])).toEqual([0])
    expect([areTooMany(changesOf(10_000, 0)), areTooMany(changesOf(600, 20))]).toEqual([
      false,
      true,
    ])
  })

  it('is refused if its configs are longer than a batch of the metadata log may be', async () => {
    const changesWith = (value: string) =>
      changesOf(300).map((change) => ({ ...change, configs: [{ name: 'match', value }] }))
    const [short, long] = [changesWith('x'.repeat(20_000)), changesWith('x'.repeat(32_000))]
    const outcomes = async (changes: Piece) =>
      new Set(
        await inChunks(
          { clock, controller },
          changes,
          async (piece) => piece.map(() => 'done'),
          failed,
        ),
      )
    const withLongNames = changesWith('x'.repeat(20_000)).map((change) => ({
      ...change,
      key: change.key.padEnd(10_000),
    }))
    expect(await outcomes(short)).toEqual(new Set(['done']))
    expect(await outcomes(long)).toEqual(new Set(['error 44']))
    expect(await outcomes(withLongNames)).toEqual(new Set(['error 44']))
  })

  it('becomes one batch, unless it is only validated', async () => {
    let batches = 0
    const openBatch = async () => {
      batches++
      return () => undefined
    }
    const carryOut = (validateOnly: boolean) =>
      inChunks({ clock, controller: { openBatch }, validateOnly }, changesOf(600), done, failed)
    await carryOut(true)
    expect(batches).toBe(0)
    await carryOut(false)
    expect(batches).toBe(1)
  })

  it('lets other requests run between two pieces', async () => {
    const turns: number[] = []
    let turn = 0
    const others = setInterval(() => turn++, 0)
    const change = (piece: Readonly<Piece>) => {
      turns.push(turn)
      const endMs = performance.now() + 2
      while (performance.now() < endMs);
      return done(piece)
    }
    await inChunks({ clock, controller }, changesOf(5_000), change, failed)
    clearInterval(others)
    // Of 20 pieces, only the first two may share a turn.
    expect(new Set(turns).size).toBeGreaterThan(15)
  })

  it('reports a refused piece for each of its changes only', async () => {
    const refusal = new KafkaError(ErrorCode.NOT_CONTROLLER)
    const change = (piece: Readonly<Piece>) =>
      piece[0]?.key === 't-250' ? Promise.reject(refusal) : done(piece)
    const results = await inChunks({ clock, controller }, changesOf(600), change, failed)
    expect([results[249], results[250], results[499], results[500]]).toEqual([
      't-249',
      'error 41',
      'error 41',
      't-500',
    ])
  })

  it('reports a bug in one piece to the caller, not as an unhandled rejection', async () => {
    const unhandled: unknown[] = []
    const listener = (error: unknown) => unhandled.push(error)
    process.on('unhandledRejection', listener)
    onTestFinished(() => {
      process.off('unhandledRejection', listener)
    })
    const change = (piece: Readonly<Piece>) =>
      piece[0]?.key === 't-0' ? Promise.reject(new Error('a bug')) : done(piece)
    await expect(inChunks({ clock, controller }, changesOf(2_000), change, failed)).rejects.toThrow(
      'a bug',
    )
    expect(unhandled).toEqual([])
  })
})
