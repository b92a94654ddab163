import { describeConfigs, ResourceType } from '../../../client/configs.ts'
import type { KafkaClient } from '../../../client/kafka-client.ts'
import type { ToolContext } from '../context.ts'

const ENABLE = 'errors.deadletterqueue.group.enable'

/** A broker accepts any name, and records then wait until that topic takes dead letters. */
export async function hintAtDeadLetters(
  client: KafkaClient,
  { complain }: ToolContext,
  configs: ReadonlyMap<string, string>,
): Promise<void> {
  const name = configs.get('errors.deadletterqueue.topic.name')
  if (!name) return
  // The config has been changed already, so a failed check only causes the warning.
  const [entries = []] = await describeConfigs(client, [{ type: ResourceType.topic, name }]).catch(
    () => [],
  )
  if (entries.find((each) => each.name === ENABLE)?.value?.toLowerCase() === 'true') return
  complain(`warning: rejected records wait until the topic ${name} exists with ${ENABLE}=true`)
}
