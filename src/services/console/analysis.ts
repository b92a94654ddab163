import { MIB } from '../../config/keys/row.ts'
import { HttpError } from '../../http/http-error.ts'
import { analyzeTopic } from '../analysis/analyze.ts'
import type { TopicAnalysis } from '../analysis/report.ts'
import { authorize, type ConsoleRequest, chargeReading, decodingFor } from './request.ts'
import { maySeeSizes } from './sizes.ts'
import { allChosen } from './topics.ts'

/** The sample is smaller than that of the command, so that it takes about a second. */
const SAMPLE = { records: 20_000, bytes: 20_000_000 }

/** Analyzes a sample of a topic. It counts as an export, since it keeps a processor as busy. */
export async function analysisData(request: ConsoleRequest): Promise<TopicAnalysis> {
  const { client, user, name } = request
  authorize(user, 'READ', 'TOPIC', name)
  let hasLeft = false
  request.http.onClose(() => {
    hasLeft = true
  })
  await allChosen(client, name)
  const free = request.exportSlots.take(request.callerName)
  try {
    return await analyzeTopic(client, name, {
      limits: SAMPLE,
      maxValueBytes: MIB,
      toJson: decodingFor({ ...request, decoder: request.decoder.sparse }, name),
      maySeeSizes: maySeeSizes(user),
      onRead({ bytes }) {
        if (hasLeft) throw new HttpError(400, 'the visitor has left')
        if (bytes > 0) chargeReading(request, bytes)
      },
    })
  } finally {
    free()
  }
}
