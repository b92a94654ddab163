import './instance-list.ts'
import './cloud-sdks.ts'
import * as fc from 'fast-check'

// A constant seed, so that new cases cannot fail a release. Another seed generates other cases.
fc.configureGlobal({ seed: Number(process.env['OTTLA_TEST_SEED'] ?? 1) })
