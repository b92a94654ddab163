/** Reads the keys that all connectors have, and checks the rules among them. */

import type { Config, Problem } from '../plugins/definition.ts'
import { CONNECTOR_NAME, TOPIC_NAME } from '../plugins/names.ts'
import { hasPlaceholder, listIn } from '../plugins/values.ts'
import { invalid } from './read-keys.ts'
import type { Settings } from './settings.ts'
import { topicPattern } from './topic-pattern.ts'

const DEAD_LETTERS = 'errors.deadletterqueue.topic.name'
const DEAD_LETTER_REPLICAS = 'errors.deadletterqueue.topic.replication.factor'
const TOPIC_RULE = `The name of a topic has ${TOPIC_NAME.rule}`

export function commonSettings(
  config: Config,
  topicGroups: Settings['topicGroups'],
): Pick<Settings, 'name' | 'topics' | 'topicsRegex' | 'errors' | 'topicGroups'> {
  const topic = config[DEAD_LETTERS]
  const replicationFactor = Number(config[DEAD_LETTER_REPLICAS])
  const hasHeaders = config['errors.deadletterqueue.context.headers.enable'] === 'true'
  return {
    name: config['name'] ?? '',
    topics: [...new Set(listIn(config['topics']))],
    topicsRegex: config['topics.regex'] || undefined,
    errors: {
      isTolerant: config['errors.tolerance'] === 'all',
      isLogged: config['errors.log.enable'] === 'true',
      logsOrigin: config['errors.log.include.messages'] === 'true',
      deadLetters: topic ? { topic, replicationFactor, hasHeaders } : undefined,
    },
    topicGroups,
  }
}

export function commonProblems(config: Config, isSink: boolean): Problem[] {
  const isZero = config[DEAD_LETTER_REPLICAS] === '0'
  const problems = isZero ? [invalid(DEAD_LETTER_REPLICAS, '0', 'Expected at least 1, or -1')] : []
  const { name } = config
  if (name !== undefined && !CONNECTOR_NAME.pattern.test(name)) {
    problems.push(invalid('name', JSON.stringify(name), `Expected ${CONNECTOR_NAME.rule}`))
  }
  return isSink ? [...problems, ...sinkProblems(config)] : problems
}

function sinkProblems(config: Config): Problem[] {
  const { topics: list = '', 'topics.regex': regex = '', [DEAD_LETTERS]: deadLetters = '' } = config
  const topics = listIn(list)
  if ((topics.length === 0) === (regex === '')) {
    const message =
      regex === ''
        ? 'Must configure one of topics or topics.regex'
        : 'Only one of topics and topics.regex may be set'
    return ['topics', 'topics.regex'].map((key) => ({ key, message }))
  }
  const problems: Problem[] = []
  const wrong = hasPlaceholder(list)
    ? undefined
    : topics.find((topic) => !TOPIC_NAME.pattern.test(topic))
  if (wrong !== undefined) problems.push(invalid('topics', wrong, TOPIC_RULE))
  if (!hasPlaceholder(regex) && topicPattern(regex) === undefined) {
    problems.push(invalid('topics.regex', regex, 'Expected a regular expression'))
  }
  if (deadLetters === '' || hasPlaceholder(deadLetters)) return problems
  if (!TOPIC_NAME.pattern.test(deadLetters))
    problems.push(invalid(DEAD_LETTERS, deadLetters, TOPIC_RULE))
  if (topics.includes(deadLetters)) {
    problems.push(invalid('topics', list, `A sink must not read its dead letters, ${deadLetters}`))
  }
  return problems
}
