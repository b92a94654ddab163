import { descriptionOf, listOf, oneOf, required, TEXT } from './checked-options.ts'

/** Each user has all of these mechanisms, so the `sasl` object of kafkajs can serve as a user. */
const MECHANISMS = ['plain', 'scram-sha-256', 'scram-sha-512']

export const USERS = listOf(
  '{ username, password }',
  descriptionOf({
    username: required(TEXT),
    password: required(TEXT),
    mechanism: oneOf(...MECHANISMS, ...MECHANISMS.map((name) => name.toUpperCase())),
  }),
)
