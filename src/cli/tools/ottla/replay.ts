import { replayRequests } from '../../../client/replay/replay.ts'
import type { ClientCommand } from './command.ts'
import { table } from './output.ts'
import { readRecording } from './recording.ts'

export const command: ClientCommand = {
  examples: [
    ['ottla run -- ottla replay failed-test.jsonl', 'against a new, empty broker'],
    ['ottla replay failed-test.jsonl -b localhost:9092', ''],
  ],
  commands: {
    '': {
      words: 'FILE',
      wordCount: [1, 1],
      summary: 'repeat recorded requests, and show the responses that differ',
      options: {},
      async run(client, options, context) {
        const [path = ''] = options.words
        const requests = readRecording(context.textIn(path), path)
        const responses = await replayRequests(client, requests)
        const report = table(
          ['request', 'client', 'api', 'field', 'was', 'is'],
          responses.map(({ number, clientId, api, field, was, is }) => [
            ...[number, clientId, api, field, was, is],
          ]),
          `${requests.length} requests, no response differs`,
        )
        return { ...report, isFailure: responses.length > 0 }
      },
    },
  },
}
