import { escapeControls } from '../../../base/escape-controls.ts'
import { listGroups } from '../../../client/groups.ts'
import { listTopics } from '../../../client/topics.ts'
import { within } from '../../../env/pause.ts'
import type { ParsedOptions } from '../../parse-options.ts'
import type { ToolContext } from '../context.ts'
import { reasonOf } from '../ottla/run-command.ts'
import type { NameKind } from './suggestions.ts'

/** The shell is blocked during this wait, but a distant login or a busy machine needs seconds. */
const TIMEOUT_MS = 5_000

/** Resolves to the names of a kind, or to none if the cluster refuses or is too slow. */
export async function namesInCluster(
  kind: NameKind,
  options: ParsedOptions,
  context: ToolContext,
): Promise<readonly string[]> {
  try {
    const names = await within(
      context.world.clock,
      TIMEOUT_MS,
      read(kind, options, context),
      () => [],
    )
    // Names with control characters are dropped: nobody can type them, and a terminal obeys them.
    return names.filter((name) => name !== '' && escapeControls(name) === name)
  } catch (error) {
    if (reasonOf(error) === undefined) throw error
    return []
  }
}

async function read(kind: NameKind, options: ParsedOptions, context: ToolContext) {
  // --property configures the connection only in Ottla's own commands, not in Kafka's tools.
  const words = options.has('bootstrap-server') ? [] : options.all('property')
  const properties = context.properties(options.one('command-config'), [
    ...words,
    'default.api.timeout.ms=1',
  ])
  const client = await context.connect(
    options.one('brokers') ?? options.one('bootstrap-server'),
    properties,
    { findsCluster: true },
  )
  switch (kind) {
    case 'topic':
      return (await listTopics(client)).filter((it) => !it.isInternal).map(({ name }) => name)
    case 'group':
      return (await listGroups(client)).map(({ groupId }) => groupId)
    case 'node':
      return (await client.nodes()).map(({ id }) => String(id))
    case 'connector': {
      const { connectApi } = await import('../ottla/connector-calls.ts')
      return (await connectApi(client, options, context)).call<string[]>('GET', '/connectors')
    }
    case 'device': {
      const { deviceApi } = await import('../ottla/device-calls.ts')
      const devices = await (await deviceApi(client, options, context)).all()
      return devices.map(({ deviceId }) => deviceId)
    }
    case 'subject': {
      const { withRegistry } = await import('../schemas/with-registry.ts')
      return withRegistry({ client, options, context, isWriting: false }, (it) => it.subjects())
    }
  }
}
