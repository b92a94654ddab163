import { parsedJson } from '../../../../base/json/json.ts'
import type { Outgoing } from '../devices/outbox.ts'
import { MAX_MESSAGE_BYTES } from '../devices/telemetry.ts'
import { type Request, twinResponseTopic } from '../devices/topics.ts'
import type { Hub } from '../hub.ts'
import { HubError } from '../hub-error.ts'
import { checkedPatch } from '../operations/patches.ts'
import { readTwin, report } from '../operations/twins.ts'
import type { Device, TwinSection } from '../state/stored.ts'

/** Resolves to the response to a twin request, also for an error. It has no tags or metadata. */
export async function answerTwinRequest(
  hub: Hub,
  deviceId: string,
  device: Device,
  request: Extract<Request, { kind: 'get twin' | 'report' }>,
  payload: Buffer,
): Promise<Outgoing> {
  const response = (status: number, body: object | undefined, version?: number) => ({
    topic: twinResponseTopic(status, request.requestId, version),
    payload: Buffer.from(body === undefined ? '' : JSON.stringify(body)),
  })
  try {
    if (request.kind === 'get twin') {
      const { desired, reported } = await readTwin(hub, deviceId, device)
      return response(200, { desired: shown(desired), reported: shown(reported) })
    }
    if (payload.length > MAX_MESSAGE_BYTES) {
      throw new HubError('MessageTooLarge', `a patch has at most ${MAX_MESSAGE_BYTES} bytes`)
    }
    const patch = checkedPatch(parsedJson(payload.toString()), 'reported')
    const { reported } = await report(hub, deviceId, device, patch, request.version)
    return response(204, undefined, reported.version)
  } catch (error) {
    const { status, body } = hub.refusalOf(error)
    return response(status, body)
  }
}

function shown({ values, version }: TwinSection): object {
  return { ...values, $version: version }
}
