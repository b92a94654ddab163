// This file is a separate bundle, which the first `sql()` of a test loads.
import { warn } from '../../env/node/terminal/warning.ts'
import { clientInProcess, type NodesInProcess } from '../../launch/client-in-process.ts'
import { runAdHoc } from '../../services/sql/adhoc/run-ad-hoc.ts'
import { SqlError } from '../../services/sql/engine/sql-error.ts'

const MAX_ROWS = 1_000_000

/** Resolves to the rows of the last statement, as objects. */
export async function queryTopics(nodes: NodesInProcess, query: string): Promise<object[]> {
  const client = await clientInProcess(nodes)
  const options = { schemasTopic: nodes.config.get('ottla.schema.registry.topic'), onNotice: warn }
  const objects: object[] = []
  let names: string[] = []
  try {
    await runAdHoc(client, query, options, {
      columns(columns) {
        names = columns.map(({ name }) => name)
      },
      rows(rows) {
        for (const row of rows)
          objects.push(Object.fromEntries(names.map((it, at) => [it, row[at]])))
        if (objects.length <= MAX_ROWS) return
        throw new SqlError(`the result has more than ${MAX_ROWS} rows, the limit; COPY writes more`)
      },
    })
    return objects
  } finally {
    client.close()
  }
}
