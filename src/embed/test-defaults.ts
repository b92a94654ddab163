/**
 * Defaults for tests: few partitions, and no waiting for further members, for members that have
 * disconnected, for the disk, or long for a bucket that hangs.
 */
export const TEST_DEFAULTS: Readonly<Record<string, string>> = {
  'group.initial.rebalance.delay.ms': '0',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'ottla.flush.policy': 'os',
  'ottla.group.leave.on.disconnect': 'true',
  'ottla.remote.stop.timeout.ms': '3000',
}
