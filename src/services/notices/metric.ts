import type { Notice } from './notice.ts'

/** Returns the metric that counts notices by their kind. The alerts read it. */
export function noticesMetric(
  noun: 'connector' | 'query' | 'webhook' | 'mirror',
  all: readonly { readonly name: string; readonly notices?: readonly Notice[] }[],
) {
  return {
    name: `ottla_${noun}_notices`,
    type: 'gauge' as const,
    help: `Notices in the status of a ${noun}.`,
    samples: all.flatMap(({ name, notices = [] }) =>
      Array.from(
        Map.groupBy(notices, ({ kind }) => kind),
        ([kind, own]) => ({
          value: own.length,
          labels: { [noun]: name, kind, severity: own[0]!.severity },
        }),
      ),
    ),
  }
}
