import { describe, expect, it } from 'vitest'
import { ErrorCode, KafkaError } from '#protocol'
import { BrokenInvariant } from '../../../../src/base/assert.ts'
import { eachElement, eachPartition } from '../../../../src/broker/api/each-partition.ts'
import { World } from '../replica/world.ts'

const failed = (_element: unknown, errorCode: ErrorCode, message: string) => ({
  errorCode: errorCode as number,
  message,
})

describe('eachElement', () => {
  it('converts a KafkaError to its code, and logs any other error as UNKNOWN_SERVER_ERROR', async () => {
    const world = await World.open()
    const work = (element: number) => {
      if (element === 1) throw new KafkaError(ErrorCode.POLICY_VIOLATION, 'no')
      if (element === 2) throw new TypeError('a bug')
      if (element === 3) return Promise.reject(new KafkaError(ErrorCode.NOT_CONTROLLER))
      return { errorCode: 0, message: `${element}` }
    }
    const results = await eachElement(world.call(0), [0, 1, 2, 3, 4], work, failed)
    expect(results.map(({ errorCode }) => errorCode)).toEqual([
      ErrorCode.NONE,
      ErrorCode.POLICY_VIOLATION,
      ErrorCode.UNKNOWN_SERVER_ERROR,
      ErrorCode.NOT_CONTROLLER,
      ErrorCode.NONE,
    ])
    expect(results[1]!.message).toBe('no')
    expect(results[2]!.message).not.toContain('bug')
    const errors = world.lines.filter(({ level }) => level === 'error')
    expect(errors).toMatchObject([{ fields: { err: expect.any(TypeError) } }])
  })

  it('throws a BrokenInvariant again', async () => {
    const world = await World.open()
    const work = () => {
      throw new BrokenInvariant('impossible')
    }
    await expect(eachElement(world.call(0), [1], work, failed)).rejects.toThrow('impossible')
  })

  it('yields to other requests during a long list', async () => {
    const world = await World.open()
    let others = 0
    setImmediate(() => others++)
    let seen = 0
    await eachElement(
      world.call(0),
      Array.from({ length: 1000 }, (_, index) => index),
      (index) => {
        if (index === 200) world.clock.pause(10)
        if (index === 999) seen = others
        return failed(index, ErrorCode.NONE, '')
      },
      failed,
    )
    expect(seen).toBe(1)
  })

  it('yields after each element that takes long, such as a lookup in compressed records', async () => {
    const world = await World.open()
    let others = 0
    setImmediate(() => others++)
    const look = async (index: number) => {
      world.clock.pause(10)
      return { errorCode: others, message: `${index}` }
    }
    const seen = await eachElement(world.call(0), [0, 1], look, failed)
    expect(seen.map(({ errorCode }) => errorCode)).toEqual([0, 1])
  })
})

describe('eachPartition', () => {
  it('keeps the order of topics and partitions', async () => {
    const world = await World.open()
    const topics = [
      { name: 'b', partitions: [2, 1] },
      { name: 'a', partitions: [0] },
      { name: 'b', partitions: [] },
    ]
    const answered = await eachPartition(
      world.call(0),
      topics,
      (topic, partition) => `${topic}-${partition}`,
      () => 'failed',
    )
    expect(answered).toEqual([
      { name: 'b', partitions: ['b-2', 'b-1'] },
      { name: 'a', partitions: ['a-0'] },
      { name: 'b', partitions: [] },
    ])
  })
})
