import { decompressionLimits } from '../../broker/api/decompression-limits.ts'
import type { RequestContext } from '../../broker/api/request-context.ts'
import { recordsOrDefect } from '../../records/decompress.ts'
import { producedBatches } from './batches.ts'
import { hasKey } from './keys.ts'
import { patternOf } from './names.ts'
import { LimitedMap, type Rule, type RuleHost, shown, type Watches } from './rule.ts'

/** The most batches of a topic that are searched for a key. */
const MAX_BATCHES = 100
const NAMED_TOPICS = 3
/** The topics of tools, such as `_schemas`, and those that Kafka Streams sizes itself. */
const NOT_CHOSEN = /^_|-changelog$|-repartition$/

/** Tells what a run could not show: records with keys on a topic with one partition never part. */
export class Untested implements Rule {
  /** The topics with one partition, by `patternOf`. */
  readonly #topics: LimitedMap<{ batches: number; hasKeys: boolean }>

  constructor(host: RuleHost) {
    this.#topics = new LimitedMap(host, 'topics')
  }

  readonly outside: Watches = {
    Produce: (context, request) => {
      for (const { topic, batch } of producedBatches(context, request)) {
        if (topic.partitions.length > 1 || NOT_CHOSEN.test(topic.name)) continue
        const make = () => ({ batches: 0, hasKeys: false })
        const seen = this.#topics.obtain(patternOf(topic.name), make)
        if (seen && seen.batches++ < MAX_BATCHES) seen.hasKeys ||= hasKeys(context, batch)
      }
    },
  }

  sentences(): string[] {
    const names = [...this.#topics].flatMap(([name, { hasKeys }]) => (hasKeys ? name : []))
    if (names.length === 0) return []
    const more = names.length > NAMED_TOPICS ? ` and ${names.length - NAMED_TOPICS} more` : ''
    const topics = `${names.slice(0, NAMED_TOPICS).map(shown).join(', ')}${more}`
    return [
      `Records with keys went to ${topics}, with one partition${names.length > 1 ? ' each' : ''}, so split-key and disorder among partitions could not show. Use --topic NAME:3 or --set num.partitions=3.`,
    ]
  }
}

function hasKeys({ broker }: RequestContext, batch: Buffer): boolean {
  const cursor = recordsOrDefect(batch, 0, decompressionLimits(broker.config))
  while (cursor.next()) if (hasKey(cursor)) return true
  return false
}
