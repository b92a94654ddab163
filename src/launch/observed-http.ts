import type { Http } from '../env/env.ts'
import { nodeHttp } from '../env/node/http/http.ts'

/** Returns the HTTP of Node, whose ports call `onClient` each time a client uses them. */
export function observedHttp(onClient: () => void): Http {
  const noted =
    <Given, Result>(serve: (given: Given) => Result) =>
    (given: Given) => {
      onClient()
      return serve(given)
    }
  const listen: Http['listen'] = (options) => {
    const { respond, otherProtocol } = options
    const other = otherProtocol && { otherProtocol: noted(otherProtocol) }
    return nodeHttp.listen({ ...options, respond: noted(respond), ...other })
  }
  return { ...nodeHttp, listen }
}
