// The side of jobs.ts in a program for Node.
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { pathToFileURL } from 'node:url'

export const importPlatformatic = () =>
  import(pathToFileURL(join(process.env.CLIENT_MODULES, '@platformatic/kafka/dist/index.js')).href)

const textOf = (error) => [error, ...(error.errors ?? []).map(textOf)].join(' ')

/** Calls `run` for each job, and prints `lastWord` when it has returned. */
export async function serve(run, lastWord) {
  const stops = new Map()
  for await (const line of createInterface({ input: process.stdin })) {
    const [verb, id, servers, mode, group, topic] = line.split(' ')
    if (verb === 'stop') {
      stops.get(id)()
      continue
    }
    const say = (...words) => console.log(id, words.join(' ').replaceAll('\n', ' '))
    const stopped = new Promise((resolve) => stops.set(id, resolve))
    run({ brokers: servers.split(','), mode, group, topic, say, stopped }).then(
      () => say(lastWord),
      (error) => say('error', textOf(error)),
    )
  }
  process.exit()
}
