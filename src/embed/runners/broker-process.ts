// The script of the process in which a global setup runs its broker.
import { answerQuestions } from '../../env/node/process/asked-process.ts'
import { sentError } from '../remote/sent-error.ts'
import { untagged } from '../remote/tagged-json.ts'
import { type SharedBroker, startSharedBroker } from './shared-broker.ts'

let broker: SharedBroker | undefined

answerQuestions(async (question) => {
  // The first question has the options, and the second one ends the run.
  const { options, hasPassed } = Object(untagged(question))
  try {
    if (broker !== undefined) return { result: await broker.close(hasPassed) }
    broker = await startSharedBroker(options)
    return { result: broker }
  } catch (error) {
    return { error: sentError(error) }
  }
})
