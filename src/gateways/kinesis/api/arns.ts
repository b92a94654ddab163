/** The AWS account id in all responses. The account and region in a request's ARN are ignored. */
export const ACCOUNT = '000000000000'
/** The region of a request that is not signed. */
export const DEFAULT_REGION = 'us-east-1'

export function streamArn(region: string, stream: string): string {
  return `arn:${partitionOf(region)}:kinesis:${region}:${ACCOUNT}:stream/${stream}`
}

function partitionOf(region: string): string {
  if (region.startsWith('cn-')) return 'aws-cn'
  return region.startsWith('us-gov-') ? 'aws-us-gov' : 'aws'
}

export interface ArnParts {
  readonly stream: string
  readonly consumer?: { readonly name: string; readonly createdSeconds: number }
}

const ARN =
  /^arn:aws[^:]*:kinesis:[^:]*:\d{12}:stream\/([\w.-]{1,128})(?:\/consumer\/([\w.-]+):(\d+))?$/

/** Reads the ARN of a stream or of a consumer. Returns undefined for anything else. */
export function parseArn(arn: string): ArnParts | undefined {
  const [, stream, name, created] = ARN.exec(arn) ?? []
  if (stream === undefined) return undefined
  if (name === undefined) return { stream }
  return { stream, consumer: { name, createdSeconds: Number(created) } }
}
