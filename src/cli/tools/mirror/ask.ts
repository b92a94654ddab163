import type { MirrorAction, MirrorActions } from '#protocol'
import { isRetriable, type KafkaClient } from '../../../client/kafka-client.ts'
import { LONG_ACTION_MS, mirrorAction } from '../../../client/mirrors.ts'
import { NetworkError } from '../../../env/env.ts'
import { ToolFailure } from '../tool-failure.ts'

/** Sends an action to any broker. Creating and deleting are not repeated after a lost answer. */
export async function ask<Action extends MirrorAction>(
  client: KafkaClient,
  action: Action,
  name: string,
  details: MirrorActions[Action]['request'],
): Promise<MirrorActions[Action]['response']> {
  let isAsked = false
  const attempt = async () => {
    const connection = await client.anyBroker()
    isAsked = true
    const asking = mirrorAction(connection, action, name, details, LONG_ACTION_MS)
    if (action !== 'create' && action !== 'delete') return asking
    return asking.catch((error: Error) =>
      Promise.reject(isRetriable(error) ? new ToolFailure(unanswered(error)) : error),
    )
  }
  try {
    return await client.withRetries(attempt)
  } catch (error) {
    throw isAsked && isClosed(error) ? new ToolFailure(unanswered(error)) : error
  }
}

function isClosed(error: unknown): error is NetworkError {
  return error instanceof NetworkError && error.code === 'ECONNRESET'
}

function unanswered(error: Error): string {
  if (!isClosed(error)) return `${error.message}; ottla mirror list shows whether it was done`
  return `${error.message}; --brokers must name the cluster that has the copy: an Ottla with mirrors`
}
