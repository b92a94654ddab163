import { expect, it } from 'vitest'
import { ErrorCode } from '#protocol'
import { BrokerError } from '../../../../../src/client/broker-error.ts'
import { TransactionAbortableError } from '../../../../../src/client/transactional-producer.ts'
import { NetworkError } from '../../../../../src/env/env.ts'
import { failureOf } from '../../../../../src/services/connect/runtime/worker/failures.ts'

const kindOf = (error: Error) => failureOf(new TransactionAbortableError(error)).kind

it('starts a task again after a failure of the cluster, or of the login of its worker', () => {
  const errors = [
    new NetworkError('ECONNREFUSED', 'refused'),
    new BrokerError(ErrorCode.NOT_ENOUGH_REPLICAS),
    new BrokerError(ErrorCode.SASL_AUTHENTICATION_FAILED),
    new BrokerError(ErrorCode.UNKNOWN_SERVER_ERROR),
  ]
  expect(errors.map(kindOf)).toEqual(errors.map(() => 'unavailable'))
})

it('leaves it FAILED if its config or its records are the cause', () => {
  const errors = [
    new NetworkError('EACCES', 'not allowed'),
    new BrokerError(ErrorCode.INVALID_RECORD),
  ]
  expect(errors.map(kindOf)).toEqual(['invalid', 'invalid'])
})
