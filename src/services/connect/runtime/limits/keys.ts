/** The keys that limit the connectors of one worker. A refusal names the key that causes it. */
export const LIMIT_KEYS = {
  hosts: 'ottla.connect.allowed.hosts',
  folders: 'ottla.connect.allowed.folders',
  variables: 'ottla.connect.allowed.variables',
  files: 'ottla.connect.allowed.files',
  awsCredentials: 'ottla.connect.lend.aws.credentials',
  memory: 'ottla.connect.memory.bytes',
} as const
