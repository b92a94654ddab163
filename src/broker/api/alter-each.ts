import type { Outcome } from '../controller/decision.ts'
import { ConfigResourceType } from '../metadata/metadata-image.ts'
import type { AlterRequest, AlterRules } from './alter-request.ts'
import { inChunks } from './in-chunks.ts'
import { releaseFor } from './release.ts'
import type { RequestContext } from './request-context.ts'
import { errorFields } from './responses.ts'
import { unusableConfigs } from './unusable-configs.ts'

/** Alters the configs of each resource, and returns one result for each, in order. */
export async function alterEach<
  Config extends { readonly name: string; readonly value: string | null },
>(context: RequestContext, request: AlterRequest<Config>, rules: AlterRules<Config>) {
  const { clock, controller } = context.broker
  const { resources, validateOnly } = request
  const { replaceAll, alterationOf } = rules
  const refused = context.isForwarded
    ? context.configRefusal
    : await unusableConfigs(context, request, rules)
  const changes = resources.map(({ resourceType: type, resourceName: name, configs }) => ({
    key: `${type}/${name}`,
    size: 1,
    resource: { type, name },
    configs,
    alterations: configs.map(alterationOf),
    replaceAll,
    release: releaseFor(context),
    refusal:
      type === ConfigResourceType.BROKER && name === refused?.brokerId ? refused.reason : undefined,
  }))
  const outcomes = await inChunks(
    { clock, controller, validateOnly },
    changes,
    (chunk) => controller.alterConfigs(chunk, validateOnly),
    (_change, error): Outcome<undefined> => ({ error }),
  )
  return resources.map(({ resourceType, resourceName }, index) => ({
    resourceType,
    resourceName,
    ...errorFields(outcomes[index]?.error),
  }))
}
