import { type ApiTable, withRows } from '../broker/api/api-row.ts'
import { claimsToBeService } from '../broker/api/services-of-nodes.ts'
import { apis } from '../broker/api/table.ts'
import { isSentByNode } from '../broker/replica/partition-leaders.ts'

/** Notes whether anybody but nodes and their services has sent a request to some brokers. */
export class FirstClient {
  hasCome = false
  /** Whether any of those brokers has been started. */
  hasBroker = false

  /** Returns the APIs for a broker to serve. Undefined stands for the usual ones. */
  readonly around = (table: ApiTable = apis): ApiTable => {
    this.hasBroker = true
    return withRows(table, (_, row) => ({
      ...row,
      handle: (context, request) => {
        // The handler runs first, because a service introduces itself in ApiVersions.
        const result = row.handle(context, request)
        const { caller, clientId, isForwarded } = context
        this.hasCome ||= !(isForwarded || claimsToBeService(caller) || isSentByNode(clientId))
        return result
      },
    }))
  }
}
