import { deleteRecords } from '../../../client/records-deletion.ts'
import { partitionKey } from '../../../client/topic-partition.ts'
import { partitionsInFile } from '../json-file.ts'
import { ToolFailure } from '../tool-failure.ts'
import { javaText } from './exceptions.ts'
import { connect, connectionOptions, type KafkaTool } from './kafka-tool.ts'
import { ToolPhrase } from './phrases.ts'

export const command: KafkaTool = {
  options: {
    ...connectionOptions,
    'offset-json-file': {
      argument: 'FILE',
      doc: '{"partitions": [{"topic": "t", "partition": 0, "offset": 7}], "version": 1}; offset -1 for all records',
    },
  },
  className: 'org.apache.kafka.tools.DeleteRecordsCommand',
  failure: { prefix: '', to: 'error' },
  async run(options, context) {
    const entries = partitionsInFile(context, options.required('offset-json-file'))
    const positions = entries.map(({ topic, partition, offset }) => {
      // A missing offset must not mean all records.
      if (offset !== undefined) return { topic, partition, offset }
      throw new ToolFailure(`${partitionKey({ topic, partition })} has no "offset"`)
    })
    const client = await connect(options, context)
    context.print('Deleting the records before the given offsets.')
    const results = await deleteRecords(client, positions)
    context.print(ToolPhrase.recordsDeleted)
    for (const { topic, partition, lowWatermark, refusal } of results) {
      const result =
        refusal === undefined ? `low_watermark: ${lowWatermark}` : `error: ${javaText(refusal)}`
      context.print(`partition: ${topic}-${partition}\t${result}`)
    }
  },
}
