import type { Logger } from '../../../env/env.ts'
import type { ConnectRecord } from '../data/record.ts'
import { ConnectError } from '../errors.ts'
import type { Config } from '../plugins/definition.ts'
import { simpleName } from '../plugins/names.ts'
import type { Transform } from '../plugins/task.ts'
import { shortenText } from '../plugins/values.ts'
import { cast } from './cast.ts'
import { eventRouter } from './event-router.ts'
import { extractNewRecordState } from './extract-new-record-state.ts'
import {
  extractField,
  hoistField,
  insertField,
  replaceField,
  setSchemaMetadata,
  valueToKey,
} from './fields.ts'
import { flatten } from './flatten.ts'
import { dropHeaders, headerFrom, insertHeader } from './headers.ts'
import { REGEX_ROUTER_KEYS } from './kafka-definitions.ts'
import { logicalTopicRouter } from './logical-topic-router.ts'
import { maskField } from './mask-field.ts'
import { makeMatcher, makeRenamer } from './renaming.ts'
import type { Part, Warn } from './structs.ts'
import { timestampConverter, timestampRouter } from './timestamps.ts'

type Predicate = { readonly className: string; readonly config: Config }
type Open = (config: Config, part: Part, warn: Warn, logger: Logger) => Transform

const TRANSFORMS: Readonly<Record<string, Open>> = {
  ByLogicalTableRouter: logicalTopicRouter,
  Cast: cast,
  DropHeaders: dropHeaders,
  EventRouter: (config, _, warn, logger) => eventRouter(config, warn, logger),
  ExtractField: extractField,
  ExtractNewRecordState: (config, _, warn) => extractNewRecordState(config, warn),
  Filter: () => () => undefined,
  Flatten: flatten,
  HeaderFrom: headerFrom,
  HoistField: hoistField,
  InsertField: insertField,
  InsertHeader: insertHeader,
  MaskField: maskField,
  RegexRouter(config) {
    const rename = makeRenamer(config, REGEX_ROUTER_KEYS)
    return (record) => ({ ...record, topic: rename(record.topic) })
  },
  ReplaceField: replaceField,
  SetSchemaMetadata: setSchemaMetadata,
  TimestampConverter: timestampConverter,
  TimestampRouter: timestampRouter,
  ToLogicalTopicRouter: logicalTopicRouter,
  // The Debezium releases that used this name dropped deletes by default.
  UnwrapFromEnvelope: (config, _, warn) =>
    extractNewRecordState({ 'delete.handling.mode': 'drop', ...config }, warn),
  ValueToKey: valueToKey,
}

/** Creates a transform from its full class name and its unprefixed keys with defaults. */
export function openTransform(
  className: string,
  config: Config,
  logger: Logger,
  predicate?: Predicate,
): Transform {
  const [name = '', part] = simpleName(className).split('$')
  const warned = new Set<string>()
  let topic = ''
  const warn: Warn = (text, kind) => {
    if (warned.size === warned.add(text).size) return
    logger.warn(
      { kind, topic },
      `${simpleName(className)}, first in the topic ${shortenText(topic)}: ${text}`,
    )
  }
  const apply = TRANSFORMS[name]?.(config, part === 'Key' ? 'key' : 'value', warn, logger)
  if (apply === undefined) throw new ConnectError(`there is no transform ${className}`)
  const transform: Transform = (record) => {
    topic = record.topic
    return apply(record)
  }
  if (!config['predicate']) return transform
  if (predicate === undefined)
    throw new ConnectError(`there is no predicate ${config['predicate']}`)
  const [holds, isNegated] = [openPredicate(predicate), config['negate'] === 'true']
  return (record) => (holds(record) === isNegated ? record : transform(record))
}

function openPredicate({ className, config }: Predicate): (record: ConnectRecord) => boolean {
  switch (simpleName(className)) {
    case 'HasHeaderKey':
      return ({ headers }) => headers.some(({ key }) => key === config['name'])
    case 'RecordIsTombstone':
      return ({ value }) => value.value === null
    case 'TopicNameMatches': {
      const matches = makeMatcher(config, 'pattern')
      return ({ topic }) => matches(topic)
    }
    default:
      throw new ConnectError(`there is no predicate ${className}`)
  }
}
