import type { AlterConfigsRequest } from '#protocol'
import { AlterOperation } from '../../../config/alter.ts'
import { alterEach } from '../alter-each.ts'
import type { AlterRules } from '../alter-request.ts'
import type { Handler } from '../request-context.ts'

/** The rules of AlterConfigs, whose request lists all configs that a resource has afterwards. */
export const replacement: AlterRules<AlterConfigsRequest['resources'][number]['configs'][number]> =
  {
    replaceAll: true,
    alterationOf: ({ name, value }) => ({ name, value, operation: AlterOperation.set }),
  }

// AlterConfigs v0–2
// Replaces all overrides of a resource; configs that are not listed return to their defaults. AKHQ
// and kafkajs still use it.
// v2: flexible.
export const alterConfigs: Handler<'AlterConfigs'> = async (context, request) => ({
  throttleTimeMs: 0,
  responses: await alterEach(context, request, replacement),
})
