import type { ToolContext } from '../context.ts'

const HINT =
  "note: a key index needs Java's default partitioner; programs on librdkafka, such as kcat, must set partitioner=murmur2_random"

/** Notes that a key index needs Java's partitioner, since librdkafka hides why a broker refuses. */
export function hintAtPartitioner(
  { complain }: ToolContext,
  configs: ReadonlyMap<string, string>,
): void {
  if (configs.get('ottla.key.index')?.toLowerCase() === 'true') complain(HINT)
}
