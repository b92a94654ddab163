import { describeCluster, describeFeatures } from '../../../client/cluster-info.ts'
import { listTopics } from '../../../client/topics.ts'
import { differingSettings, singleCopies } from './cluster-warnings.ts'
import type { ClientCommand } from './command.ts'
import { facts, sections, table } from './output.ts'

export const command: ClientCommand = {
  examples: [['ottla cluster info -b kafka.example.com:9092', '']],
  commands: {
    '': {
      words: '',
      wordCount: [0, 0],
      summary: 'show brokers, controller and features',
      options: {},
      async run(client) {
        const { clusterId, controllerId, brokers } = await describeCluster(client)
        const { features } = await describeFeatures(client)
        const topics = await listTopics(client)
        const brokerIds = brokers.filter(({ isFenced }) => !isFenced).map(({ id }) => id)
        return sections({
          cluster: facts(clusterId, [
            ['controller', controllerId],
            ['brokers', brokers.length],
            ['topics', topics.length],
            ['partitions', topics.reduce((sum, { partitionCount }) => sum + partitionCount, 0)],
            ...features.map(({ name, level }): [string, number] => [name, level]),
          ]),
          brokers: table(
            ['id', 'host', 'port', 'rack', 'state'],
            brokers.map(({ id, host, port, rack, isFenced }) => [
              ...[id, host, port, rack],
              isFenced ? 'out of service' : 'in service',
            ]),
            'no brokers',
          ),
          differingSettings: await differingSettings(client, brokerIds),
          singleCopyTopics: await singleCopies(client, brokerIds),
        })
      },
    },
  },
}
