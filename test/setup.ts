import { devNull } from 'node:os'
import fc from 'fast-check'

// A constant seed, so that new cases cannot fail a release. Another seed generates other cases.
fc.configureGlobal({ seed: Number(process.env['OTTLA_TEST_SEED'] ?? 1) })

// The AWS SDK must not ask the metadata address for credentials, nor use those of whoever tests.
for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) delete process.env[name]
Object.assign(process.env, {
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_CONFIG_FILE: devNull,
  AWS_SHARED_CREDENTIALS_FILE: devNull,
})
