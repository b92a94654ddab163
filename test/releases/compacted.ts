import { join } from 'node:path'
import { Checkpoints } from '../../src/broker/log/checkpoints/checkpoints.ts'
import type { LogSummary } from '../../src/broker/log/checkpoints/log-summary.ts'
import { NodeDisk } from '../../src/env/node/disk/disk.ts'

export const SERVE = 'serve --data-dir data --set log.retention.ms=-1'.split(' ')

export function summaryOf(folder: string, topic: string): LogSummary | undefined {
  return new Checkpoints(new NodeDisk(), join(folder, 'data')).summaries.get(`${topic}-0`)
}
