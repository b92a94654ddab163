import { parseHttpUrl } from '../../base/http-url.ts'
import { parseStoreUrl, STORE_URL_FORMS } from '../../base/store-url.ts'
import { isFileUrl } from '../value-forms.ts'
import type { BrokerKeyRows } from './row.ts'

export const remoteStoreKeys = {
  'ottla.remote.storage.url': {
    type: 'string',
    scope: 'cluster',
    default: null,
    check: (value) => (parseStoreUrl(value.trim()) ? undefined : `must be ${STORE_URL_FORMS}`),
    namesPath: isFileUrl,
    doc: 'Where tiered topics and the backup of the cluster are stored: s3://BUCKET/PREFIX, or file:PATH for a folder that all nodes share.',
  },
  'ottla.remote.storage.endpoint': {
    type: 'string',
    scope: 'cluster',
    default: null,
    check: (value) =>
      /^https?:\/\/[^\s@?#/][^\s@?#]*$/i.test(value.trim()) && parseHttpUrl(value.trim())
        ? undefined
        : 'must be like https://HOST:PORT, without a user or a query',
    doc: "Address of a store other than Amazon's, such as http://127.0.0.1:8333. Default: AWS_ENDPOINT_URL_S3 or AWS_ENDPOINT_URL.",
  },
  'ottla.remote.storage.region': {
    type: 'string',
    scope: 'cluster',
    default: null,
    doc: 'Region of the bucket. Default: AWS_REGION, else that of the AWS profile, else us-east-1, from where Amazon redirects.',
  },
  'ottla.remote.storage.path.style': {
    type: 'boolean',
    scope: 'cluster',
    default: null,
    doc: 'Whether the bucket is named in the path of a request, not in the host name. Default: true with an endpoint.',
  },
  'ottla.remote.storage.access.key.id': {
    type: 'password',
    scope: 'node',
    default: null,
    doc: 'Access key for the bucket. Default: the credentials that the AWS SDK finds, in its variables, its files, or the role of the pod or the machine.',
  },
  'ottla.remote.storage.secret.access.key': {
    type: 'password',
    scope: 'node',
    default: null,
    doc: 'Secret of that access key.',
  },
} as const satisfies BrokerKeyRows
