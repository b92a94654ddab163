/** The keys that `--dev` stands for. A value that is set in any other way takes precedence. */
export const DEV_VALUES = {
  'group.initial.rebalance.delay.ms': '0',
  'group.streams.initial.rebalance.delay.ms': '0',
  'ottla.group.leave.on.disconnect': 'true',
  'ottla.fetch.max.wait.ms': '100',
} as const
