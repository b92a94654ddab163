import type { ToolContext } from '../context.ts'

const HINT =
  "note: a key index needs Java's default partitioner; programs on librdkafka, such as kcat, must set partitioner=murmur2_random"

/** librdkafka does not show the broker's reason for a refusal, so its users are told beforehand. */
export function hintAtPartitioner(
  { complain }: ToolContext,
  configs: ReadonlyMap<string, string>,
): void {
  if (configs.get('ottla.key.index')?.toLowerCase() === 'true') complain(HINT)
}
