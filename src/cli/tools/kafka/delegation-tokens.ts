import {
  createToken,
  type DelegationToken,
  describeTokens,
  expireToken,
  renewToken,
} from '../../../client/delegation-tokens.ts'
import { dateAt } from '../../../env/node/date-at.ts'
import { UsageError } from '../../usage-error.ts'
import { principalOf } from '../acl-words.ts'
import { type Column, grid } from './columns.ts'
import { chosenOption, connect, connectionOptions, type KafkaTool } from './kafka-tool.ts'
import { ToolPhrase } from './phrases.ts'

const ACTIONS = ['create', 'renew', 'expire', 'describe'] as const

export const command: KafkaTool = {
  options: {
    ...connectionOptions,
    create: { doc: 'create a token' },
    renew: { doc: 'renew the token of --hmac' },
    expire: { doc: 'end the token of --hmac' },
    describe: { doc: 'show all tokens, or those of --owner-principal' },
    'owner-principal': {
      argument: 'User:NAME',
      doc: 'an owner (default: you); repeatable with --describe',
    },
    'renewer-principal': {
      argument: 'User:NAME',
      doc: 'who else may renew and end the token; repeatable',
    },
    'max-life-time-period': { argument: 'MS', doc: 'with --create; -1 for the longest possible' },
    'renew-time-period': { argument: 'MS', doc: 'with --renew; -1 for the longest possible' },
    'expiry-time-period': { argument: 'MS', doc: 'with --expire; -1 to end the token at once' },
    hmac: { argument: 'BASE64', doc: 'the HMAC of the token' },
  },
  className: 'org.apache.kafka.tools.DelegationTokenCommand',
  failure: { prefix: '', to: 'error', namesException: true },
  async run(options, context) {
    const { print } = context
    const action = chosenOption(options, ACTIONS)
    const owners = options.all('owner-principal').map(principalOf)
    if (action === 'create') {
      if (owners.length > 1) throw new UsageError('--create takes only one --owner-principal')
      const renewers = options.all('renewer-principal').map(principalOf)
      const lifetimeMs = options.requiredNumber('max-life-time-period', -1)
      print(`Asking for a token with the renewers ${listed(renewers)}.`)
      const client = await connect(options, context)
      const token = await createToken(client, renewers, lifetimeMs, owners[0])
      print(`${ToolPhrase.tokenCreated(token.tokenId)}\n`)
      for (const line of tokenTable([token])) print(line)
    } else if (action === 'describe') {
      const whose = owners.length === 0 ? 'that you may see' : `of ${listed(owners)}`
      print(`Asking for the tokens ${whose}.`)
      const tokens = await describeTokens(await connect(options, context), owners)
      print(ToolPhrase.tokenCount(tokens.length))
      for (const line of tokenTable(tokens)) print(line)
    } else {
      const [change, period] =
        action === 'renew' ? [renewToken, 'renew-time-period'] : [expireToken, 'expiry-time-period']
      const hmac = Buffer.from(options.required('hmac'), 'base64')
      const periodMs = options.requiredNumber(period, -1)
      print(`Asking the broker to ${action} the token.`)
      const expiresAtMs = await change(await connect(options, context), hmac, periodMs)
      print(ToolPhrase.tokenChanged(action, minuteOf(expiresAtMs)))
    }
  },
}

function tokenTable(tokens: readonly DelegationToken[]): string[] {
  const columns: Column<DelegationToken>[] = [
    { title: 'TOKENID', width: 15, cell: ({ tokenId }) => tokenId },
    { title: 'HMAC', width: 30, cell: ({ hmac }) => hmac.toString('base64') },
    { title: 'OWNER', width: 15, cell: ({ owner }) => owner },
    { title: 'REQUESTER', width: 15, cell: ({ requester }) => requester },
    { title: 'RENEWERS', width: 25, cell: ({ renewers }) => listed(renewers) },
    { title: 'ISSUEDATE', width: 15, cell: ({ issuedAtMs }) => minuteOf(issuedAtMs) },
    { title: 'EXPIRYDATE', width: 15, cell: ({ expiresAtMs }) => minuteOf(expiresAtMs) },
    { title: 'MAXDATE', width: 15, cell: ({ lastsUntilMs }) => minuteOf(lastsUntilMs) },
  ]
  const [header = '', ...rows] = grid(columns, tokens)
  return [header, ...rows.flatMap((row) => ['', row])]
}

function listed(principals: readonly string[]): string {
  return `[${principals.join(', ')}]`
}

function minuteOf(ms: number): string {
  return dateAt(ms).toISOString().slice(0, 16)
}
