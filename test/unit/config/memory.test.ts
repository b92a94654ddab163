import { expect, it } from 'vitest'
import { BrokerConfig } from '../../../src/config/broker-config.ts'
import { describeBroker } from '../../../src/config/describe.ts'
import { GIB, MIB } from '../../../src/config/keys/row.ts'

function configIn(containerMib: number | undefined, keys = {}, more = {}, heapMib = 4_096) {
  const containerBytes = containerMib && containerMib * MIB
  const alone = { nodeCount: 1, hasServices: false, isInCluster: false }
  const machine = { totalBytes: 8 * GIB, containerBytes, ...alone, ...more }
  return BrokerConfig.of(keys).fitTo(machine, () => heapMib * MIB)
}

it.each([
  [256, {}, {}, 256, 'the limit of the container'],
  [undefined, {}, {}, 6_144, 'three quarters of the machine'],
  [768, {}, { nodeCount: 3 }, 256, 'the limit of the container, shared by 3 nodes'],
  [256, { 'ottla.memory.bytes': `${200 * MIB}` }, {}, 200, 'from ottla.memory.bytes'],
])(
  'in a container of %s MiB with %j and %j, the bound is %d MiB',
  (mib, keys, more, bound, origin) => {
    const config = configIn(mib, keys, more)
    expect(config.memory.bound).toEqual({ bytes: bound * MIB, origin })
    expect(config.get('ottla.memory.bytes')).toBe(bound * MIB)
    expect(config.memory.whyUnfit()).toBeUndefined()
  },
)

it('from 2 GiB on, each key has the default of its row', () => {
  const others = (config: BrokerConfig) =>
    describeBroker(config).filter(({ name }) => name !== 'ottla.memory.bytes')
  const keys = { 'ottla.storage': 'memory' }
  const config = configIn(2_048, keys, { hasServices: true, isInCluster: true })
  expect(others(config)).toEqual(others(BrokerConfig.of(keys)))
  expect(config.memory.maxUnreadBytes).toBe(512 * MIB)
})

it('no budget shrinks when the bound grows', () => {
  const keys = [...configIn(256).memory.budgets.keys.keys()]
  const valuesIn = (mib: number) =>
    describeBroker(configIn(mib)).flatMap(({ name, value }) =>
      keys.includes(name) ? Number(value) : [],
    )
  const [small, medium, ample] = [128, 2_047, 2_048].map(valuesIn)
  expect(small.length).toBeGreaterThan(10)
  expect(small.filter((value, at) => !(value < medium[at] && medium[at] <= ample[at]))).toEqual([])
})

it('a key that is set wins, with a warning if it does not fit', () => {
  const key = 'ottla.fetch.memory.max.bytes'
  const config = configIn(256, { [key]: `${256 * MIB}` })
  expect(config.get(key)).toBe(256 * MIB)
  expect(config.memory.whyUnfit()).toContain(`is 256 MiB: lower ${key}`)
  expect(configIn(256, { [key]: `${7 * MIB}` }).memory.whyUnfit()).toBeUndefined()
  expect(
    configIn(2_048, { 'log.cleaner.dedupe.buffer.size': `${4 * GIB}` }).memory.whyUnfit(),
  ).toBeDefined()
})

it('a limit that is set higher is not undone by the budget that it shares', () => {
  const { memory } = configIn(256, { 'ottla.groups.max': '60000' })
  memory.meter('ottla.groups.max', () => 59_000)
  expect(memory.roomBytes).toBeGreaterThan(0)
  expect(memory.whyOverfull()).toBeUndefined()
})

it('limits that fit one by one do not fill the heap together', () => {
  const { memory } = configIn(2_048, {}, {}, 1_024)
  memory.meter('ottla.groups.max', () => 200_000)
  expect(memory.roomBytes).toBeGreaterThan(0)
  memory.meter('ottla.partitions.per.broker.max', () => 28_000)
  expect(memory.roomBytes).toBeLessThan(0)
  expect([memory.limitingKey, memory.isHeapFull]).toEqual(['--max-old-space-size', false])
  memory.meter('ottla.producer.ids.max', () => 200_000)
  expect(memory.isHeapFull).toBe(true)
})
