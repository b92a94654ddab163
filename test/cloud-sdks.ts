// Cloud SDKs ask a metadata address for credentials, use those of whoever tests, and default to
// public endpoints. Tests, suites and benchmarks import this file before any SDK, and take the
// options of their clients and the variables of their programs from it.
import { devNull } from 'node:os'

const SWITCHES = {
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_CONFIG_FILE: devNull,
  AWS_SHARED_CREDENTIALS_FILE: devNull,
  METADATA_SERVER_DETECTION: 'none',
  NO_GCE_CHECK: 'true',
}

for (const name of Object.keys(process.env)) {
  if (/^(AWS|GOOGLE|GCLOUD|PUBSUB|AZURE)_/.test(name)) delete process.env[name]
}
Object.assign(process.env, SWITCHES)

export const AWS_REGION = 'us-east-1'
export const AWS_CREDENTIALS = { accessKeyId: 'test', secretAccessKey: 'test' }

/** Throws unless the URL has a port on loopback. */
export function onLoopback(url: string | undefined): URL {
  const parsed = new URL(url ?? '')
  const isLoopback = /^(127(\.\d+){3}|localhost|\[::1\])$/.test(parsed.hostname)
  if (!isLoopback || parsed.port === '') throw new Error(`${url} is not a port on loopback`)
  return parsed
}

/** For `new KinesisClient`. */
export function kinesisOptions(url: string | undefined) {
  return { endpoint: onLoopback(url).origin, region: AWS_REGION, credentials: AWS_CREDENTIALS }
}

/** For `new PubSub`. */
export function pubsubOptions(url: string | undefined, projectId = 'default') {
  return { apiEndpoint: onLoopback(url).host, emulatorMode: true, projectId }
}

/**
 * The environment of a program that uses an SDK. KCL ignores the switch for the metadata address,
 * and needs `disableWorkerMetrics(true)`.
 */
export function sdkVariables(urls: { kinesis?: string; dynamodb?: string; pubsub?: string }) {
  const { kinesis, dynamodb, pubsub } = urls
  return {
    ...SWITCHES,
    AWS_REGION,
    AWS_DEFAULT_REGION: AWS_REGION,
    AWS_ACCESS_KEY_ID: AWS_CREDENTIALS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: AWS_CREDENTIALS.secretAccessKey,
    ...(kinesis && { AWS_ENDPOINT_URL_KINESIS: onLoopback(kinesis).origin }),
    ...(dynamodb && { AWS_ENDPOINT_URL_DYNAMODB: onLoopback(dynamodb).origin }),
    ...(pubsub && { PUBSUB_EMULATOR_HOST: onLoopback(pubsub).host }),
  }
}
