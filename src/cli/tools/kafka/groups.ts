import { type GroupListing, listGroups } from '../../../client/groups.ts'
import { UsageError } from '../../usage-error.ts'
import { type Column, capitalize, grid, widthOf } from './columns.ts'
import { chosenOption, connect, connectionOptions, type KafkaTool } from './kafka-tool.ts'
import { ToolPhrase } from './phrases.ts'

const TYPES = ['classic', 'consumer', 'share', 'streams'] as const

export const command: KafkaTool = {
  options: {
    ...connectionOptions,
    list: { doc: 'accepted; this is what the tool does anyway' },
    'group-type': { argument: 'TYPE', doc: TYPES.join(', ') },
    protocol: {
      argument: 'NAME',
      doc: 'only groups of this protocol, such as consumer or connect',
    },
    consumer: { doc: 'only consumer groups' },
    share: { doc: 'only share groups' },
    streams: { doc: 'only streams groups' },
  },
  className: 'org.apache.kafka.tools.GroupsCommand',
  failure: { prefix: ToolPhrase.commandFailed('groups'), to: 'output' },
  async run(options, context) {
    chosenOption(options, ['list'])
    const type = ['share', 'streams'].find((each) => options.has(each)) ?? options.one('group-type')
    if (type !== undefined && !TYPES.some((each) => each === type.toLowerCase())) {
      throw new UsageError(`--group-type must be one of ${TYPES.join(', ')}, not "${type}"`)
    }
    const protocol = options.has('consumer') ? 'consumer' : options.one('protocol')
    const client = await connect(options, context)
    const groups = (await listGroups(client)).filter(
      (group) =>
        (type === undefined || group.type.toLowerCase() === type.toLowerCase()) &&
        (protocol === undefined || group.protocolType === protocol),
    )
    const ids = groups.map(({ groupId }) => groupId)
    const width = widthOf(20, ids)
    const columns: Column<GroupListing>[] = [
      { title: 'GROUP', width, cell: ({ groupId }) => groupId },
      { title: 'TYPE', width, cell: (group) => capitalize(group.type) },
      // In Kafka's table, the last cells are one character wider than their title.
      { title: 'PROTOCOL', width, cell: ({ protocolType }) => `${protocolType.padEnd(width)} ` },
    ]
    for (const line of grid(columns, groups)) context.print(context.shown(line))
  },
}
