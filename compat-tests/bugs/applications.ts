import type { StartOptions } from 'ottla'
import type { Area } from '../runner/check.ts'
import type { Language } from './workers.ts'

export interface Application {
  readonly language: Language
  /** The name of its file. */
  readonly name: string
  readonly area: Area
  /** The topics that its test is given, with three partitions each. */
  readonly topics: readonly string[]
  /**
   * What catches it for the right reason: the kind of a finding, or a pattern for the error of its
   * own test. A failure for any other reason does not count.
   */
  readonly caughtBy: readonly (string | RegExp)[]
  readonly like?: StartOptions['like']
}

function of(language: Language) {
  return (name: string, area: Area, topics: string[], ...caughtBy: (string | RegExp)[]) => {
    return { language, name, area, topics, caughtBy } satisfies Application
  }
}

const [kafkajs, java, python] = [of('kafkajs'), of('java'), of('python')]

export const applications: readonly Application[] = [
  kafkajs('double-charge', 'groups', ['payments'], /charged \d+ cents/),
  kafkajs('commit-one-short', 'offsets', ['signups'], 'commit-one-short'),
  kafkajs('no-key', 'consume', ['calls'], /out of order/),
  kafkajs('slow-handler', 'groups', ['jobs'], 'member-timeout'),
  kafkajs('misspelt-topic', 'metadata', ['ad_clicks'], 'unread-topic'),
  kafkajs('no-acks', 'produce', ['audit'], 'acks-zero'),
  kafkajs('producer-per-record', 'produce', ['orders'], 'producer-per-record'),
  kafkajs('open-transaction', 'transactions', ['bookings'], 'open-transaction'),
  java('OnePoll', 'consume', ['prices'], /prices loaded of 20/),
  java('FreshTopic', 'admin', [], /UnknownTopicOrPartitionException/),
  { ...java('RemovedConfig', 'admin', [], /message\.format\.version/), like: 'kafka-4.4' },
  java('AbortedRecords', 'transactions', ['orders'], 'aborted-read'),
  java('StaleBuffer', 'groups', ['readings'], /archived twice/),
  java('FailedCommit', 'groups', ['pages'], /CommitFailedException|RebalanceInProgressException/),
  python('two_partitioners', 'produce', ['customers'], 'split-key'),
  python('retried_send', 'idempotence', ['invoices'], 'duplicates', /stored twice/),
  python('early_commit', 'offsets', ['mails'], /all mails are sent/),
  python('shared_group', 'groups', ['orders', 'refunds'], 'mixed-subscriptions'),
  python('pinned_version', 'produce', ['logs'], 'removed-version'),
  python('commit_the_end', 'offsets', ['rows'], 'skipped-records', /never imported/),
]
