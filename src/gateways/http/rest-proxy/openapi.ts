import { pathsOf } from './openapi-rows.ts'
import * as v2 from './v2/openapi.ts'
import * as v3 from './v3/openapi.ts'

export const paths = { ...pathsOf('REST Proxy v2', v2.rows), ...pathsOf('REST Proxy v3', v3.rows) }
export const schemas = { ...v2.schemas, ...v3.schemas }
