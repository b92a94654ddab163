import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { Command, run } from '../runner/command.ts'
import { ottlaMain } from '../servers/ottla.ts'
import { until } from '../servers/until.ts'

/** Starts `ottla connect` on a free port. */
export async function startWorker(brokers: string, ...words: string[]) {
  const command = [ottlaMain, 'connect', '--port=0', '-b', brokers, ...words]
  const worker = new Command(process.execPath, command)
  const url = await until('the worker names its address', () => {
    if (worker.child.exitCode !== null) throw new Error(worker.complaints)
    return /^Connect worker for .*: (http:\/\/127\.0\.0\.1:\d+)$/m.exec(worker.printed)?.[1]
  })
  return { url, stop: () => worker.end() }
}

/** Gives the topic `lines` three records, which are not JSON. */
export async function produceLines(brokers: string): Promise<void> {
  const input = 'one\ntwo\nthree\n'
  await run(process.execPath, [ottlaMain, 'produce', 'lines', '-b', brokers], { input })
}

/** Writes each record of `lines` to a file below `folder`. */
export function fileSink(folder: string): Record<string, string> {
  return {
    'connector.class': 'io.confluent.connect.s3.S3SinkConnector',
    topics: 'lines',
    'store.url': pathToFileURL(join(folder, 'lake')).href,
    'format.class': 'io.confluent.connect.s3.format.json.JsonFormat',
    'flush.size': '1',
    'value.converter': 'org.apache.kafka.connect.storage.StringConverter',
  }
}
