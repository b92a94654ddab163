import { ErrorCode, type IncrementalAlterConfigsRequest, KafkaError } from '#protocol'
import { ConfigResourceType } from '../../metadata/metadata-image.ts'
import { alterEach } from '../alter-each.ts'
import type { AlterRules } from '../alter-request.ts'
import { alterLoggers } from '../broker-loggers.ts'
import { eachElement } from '../each-partition.ts'
import type { Handler } from '../request-context.ts'

type Resource = IncrementalAlterConfigsRequest['resources'][number]

/** The rules of IncrementalAlterConfigs, which leaves the configs that it does not name. */
export const incremental: AlterRules<Resource['configs'][number]> = {
  replaceAll: false,
  alterationOf: ({ name, value, configOperation: operation }) => ({ name, value, operation }),
}

// IncrementalAlterConfigs v0–1
// Sets, deletes, appends to or subtracts from individual overrides of a resource (KIP-339). Levels
// of loggers (KIP-412) belong to the broker that receives the request, and are answered first.
// v1: flexible.
export const incrementalAlterConfigs: Handler<'IncrementalAlterConfigs'> = async (
  context,
  request,
) => {
  const ofLoggers = await eachElement(
    context,
    request.resources.filter(isLogger),
    (resource) => {
      if (context.isForwarded) {
        const reason = 'loggers need a separate request, since the controller handles this one'
        throw new KafkaError(ErrorCode.INVALID_REQUEST, reason)
      }
      alterLoggers(context.broker, resource, request.validateOnly)
      return respond(resource, ErrorCode.NONE, null)
    },
    respond,
  )
  const others = request.resources.filter((resource) => !isLogger(resource))
  const ofOthers = await alterEach(context, { ...request, resources: others }, incremental)
  return { throttleTimeMs: 0, responses: [...ofLoggers, ...ofOthers] }
}

/** Reports whether the resource is the loggers of a broker, which only that broker can change. */
export function isLogger({ resourceType }: Pick<Resource, 'resourceType'>): boolean {
  return resourceType === ConfigResourceType.BROKER_LOGGER
}

function respond(
  { resourceType, resourceName }: Resource,
  errorCode: number,
  errorMessage: string | null,
) {
  return { errorCode, errorMessage, resourceType, resourceName }
}
