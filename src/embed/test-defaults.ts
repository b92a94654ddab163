/**
 * Defaults for tests. Internal topics have one partition. The broker does not wait for further
 * group members, for disconnected members or for the disk, and waits only briefly for a bucket.
 */
export const TEST_DEFAULTS: Readonly<Record<string, string>> = {
  'group.initial.rebalance.delay.ms': '0',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'ottla.flush.policy': 'os',
  'ottla.group.leave.on.disconnect': 'true',
  'ottla.remote.stop.timeout.ms': '3000',
}
