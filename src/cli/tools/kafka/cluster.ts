import { type BrokerInfo, describeCluster, unregisterBroker } from '../../../client/cluster-info.ts'
import { UsageError } from '../../usage-error.ts'
import { type Column, grid } from './columns.ts'
import { connect, connectionOptions, controllerOptions, type KafkaTool } from './kafka-tool.ts'
import { ToolPhrase } from './phrases.ts'

export const command: KafkaTool = {
  usage: 'cluster-id | list-endpoints | unregister --id ID [OPTIONS]',
  options: {
    ...controllerOptions,
    'bootstrap-server': { ...connectionOptions['bootstrap-server'], short: 'b' },
    'command-config': {
      ...connectionOptions['command-config'],
      aliases: ['config'],
      short: 'c',
    },
    id: { short: 'i', argument: 'ID', doc: 'the broker to unregister' },
    'include-fenced-brokers': { doc: 'list fenced brokers too' },
  },
  takesLastValue: true,
  className: 'org.apache.kafka.tools.ClusterTool',
  failure: { prefix: '', to: 'error', namesException: true },
  async run(options, context) {
    const [verb, extra] = options.words
    if (extra !== undefined) throw new UsageError(`unexpected argument "${extra}"`)
    const client = await connect(options, context)
    if (verb === 'cluster-id') {
      context.print(`Cluster ID: ${(await describeCluster(client)).clusterId}`)
    } else if (verb === 'unregister') {
      const id = options.number('id')
      if (id === undefined) throw new UsageError('unregister needs the id of the broker in --id.')
      await unregisterBroker(client, id)
      context.print(ToolPhrase.brokerUnregistered(id))
    } else if (verb === 'list-endpoints') {
      const includesFenced = options.has('include-fenced-brokers')
      const { brokers } = await describeCluster(client, { includesFenced })
      const areControllers = options.has('bootstrap-controller')
      const columns: Column<BrokerInfo>[] = [
        { title: 'ID', width: 10, cell: ({ id }) => id },
        { title: 'HOST', fits: 9, cell: ({ host }) => host },
        { title: 'PORT', width: 10, cell: ({ port }) => port },
        { title: 'RACK', width: 10, cell: ({ rack }) => rack ?? 'null' },
        {
          title: 'STATE',
          width: 10,
          isShown: !areControllers,
          cell: ({ isFenced }) => (isFenced ? 'fenced' : 'unfenced'),
        },
        {
          title: 'ENDPOINT_TYPE',
          width: 15,
          cell: () => (areControllers ? 'controller' : 'broker'),
        },
      ]
      for (const line of grid(columns, brokers)) context.print(line)
    } else {
      throw new UsageError('expected cluster-id, list-endpoints or unregister')
    }
  },
}
