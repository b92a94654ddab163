import type { KafkaClient } from '../../../client/kafka-client.ts'
import { topicExists } from '../../../client/topic-existence.ts'
import { RESET_OFFSETS, SET_OFFSETS } from '../../notices/choices.ts'
import { rangeOf, readOwnKeys } from '../../state/read-state.ts'
import { ConnectError } from '../errors.ts'
import { Entries } from './entries.ts'
import { OFFSETS_TOPIC } from './names.ts'

/** Like `readEntries`, but returns no entries if the offsets topic does not exist yet. */
export async function readEntriesIfAny(client: KafkaClient, connector: string): Promise<Entries> {
  const exists = await topicExists(client, OFFSETS_TOPIC)
  return exists ? readEntries(client, connector) : new Entries(connector)
}

/**
 * Reads the committed entries of a connector. With `hasRun`, it rejects with `ConnectError` if they
 * were deleted: the connector would begin again, and repeat or skip records.
 */
export async function readEntries(
  client: KafkaClient,
  connector: string,
  hasRun = false,
): Promise<Entries> {
  const entries = new Entries(connector)
  const range = await rangeOf(client, OFFSETS_TOPIC)
  let count = 0
  for await (const records of readOwnKeys(client, OFFSETS_TOPIC, range, entries.prefix)) {
    for (const record of records) entries.apply(record)
    count += records.length
  }
  if (!hasRun || range.start === 0 || count > 0) return entries
  const reason = `the records of ${OFFSETS_TOPIC} before offset ${range.start} were deleted`
  const advice = 'Stop the connector and set its offsets, or delete it and create it again'
  throw new ConnectError(`The offsets of ${connector} are lost: ${reason}. ${advice}`, {
    choices: [SET_OFFSETS, RESET_OFFSETS],
  })
}
