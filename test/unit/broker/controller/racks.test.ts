import { expect, it } from 'vitest'
import { decideAddReplicas } from '../../../../src/broker/controller/add-replicas.ts'
import { decideCreatePartitions } from '../../../../src/broker/controller/create-partitions.ts'
import { decideRegistration } from '../../../../src/broker/controller/registration.ts'
import { minInServiceOf } from '../../../../src/broker/controller/replica-placement.ts'
import { BrokerConfig } from '../../../../src/config/broker-config.ts'
import { SeededRandom } from '../../../sim/seeded-random.ts'
import { DecidedCluster, TOPIC } from './decided-cluster.ts'
import { registration } from './fixtures.ts'

/** Each letter is the rack of a broker, and a capital one is fenced. X stands for no rack. */
function inRacks(layout: string, replicas: readonly number[], minInSync = 2): DecidedCluster {
  const cluster = new DecidedCluster({ 'min.insync.replicas': `${minInSync}` })
  for (const [id, letter] of [...layout].entries()) {
    const name = letter.toLowerCase()
    const broker = registration(id, { rack: name === 'x' ? null : name })
    cluster.apply(decideRegistration(cluster.image, cluster.config, broker, false))
    if (letter === name) cluster.unfence(id)
  }
  return cluster.withPartition(replicas)
}

function addPartitions(cluster: DecidedCluster) {
  const more = [{ name: 'a', partitionCount: 13, assignments: null }]
  const options = { random: new SeededRandom(1), validateOnly: false }
  cluster.apply(decideCreatePartitions(cluster.image, cluster.config, more, options))
  return cluster.image.topicsById.get(TOPIC)!.partitions.slice(1)
}

it.each([
  ['abCa', 3, 2, 'Cab', 'ab'],
  ['abCa', 3, 3, 'Cab', 'aab'],
  ['abCa', 2, 2, 'ab', 'ab'],
  ['abCac', 3, 2, 'abc', 'abc'],
  ['aBaB', 2, 1, 'Ba', 'aa'],
  ['aBCaa', 3, 2, 'BCa', 'aa'],
  ['xxXx', 3, 2, 'xxx', 'xxx'],
  ['aaXa', 3, 2, 'aaa', 'aaa'],
])(
  'in %s, %i replicas of which %i must be in sync go to %s, and begin in %s',
  (layout, factor, minInSync, target, inSync) => {
    const racksOf = (ids: readonly number[]) =>
      ids
        .map((id) => layout[id])
        .sort()
        .join('')
    for (const each of addPartitions(inRacks(layout, [0, 1, 2].slice(0, factor), minInSync))) {
      expect(racksOf(each.replicas.filter((id) => !each.removingReplicas.includes(id)))).toBe(
        target,
      )
      expect(racksOf(each.inSyncReplicas)).toBe(inSync)
      expect(each.addingReplicas).toHaveLength(each.removingReplicas.length)
      expect(each.leaderId).toBe(each.replicas[0])
    }
  },
)

it.each([
  ['cordoned', [0, 1, 2], { isCordoned: true }],
  ['full', [0, 1, 2], { lacksRoom: true }],
  ['drained', [0, 1, 3], {}],
])('an absent broker that is %s gets no replica for its rack', (_, replicas, change) => {
  const cluster = inRacks('abCa', replicas)
  const type = 'BrokerRegistrationChangeRecord'
  cluster.write({ type, brokerId: 2, brokerEpoch: cluster.epochOf(2), ...change })
  expect(addPartitions(cluster).flatMap((each) => each.replicas)).not.toContain(2)
})

it('a further replica goes to the absent rack', () => {
  const cluster = inRacks('abCa', [0, 1])
  const wanted = [{ name: 'a', replicationFactor: 3 }]
  cluster.apply(decideAddReplicas(cluster.image, cluster.config, wanted))
  expect(cluster.partition).toMatchObject({ replicas: [0, 1, 2], addingReplicas: [2] })
})

it("a controller that may lack the brokers' min.insync.replicas keeps all replicas in service", () => {
  const { image } = inRacks('ab', [0])
  const onNode = (id: string) =>
    minInServiceOf(image, BrokerConfig.of({ 'node.id': id }), new Map())
  expect([onNode('0'), onNode('9')]).toEqual([2, Infinity])
})
