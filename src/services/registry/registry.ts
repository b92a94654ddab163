import type { Clock } from '../../env/env.ts'
import type { SchemaWorkers } from '../schemas/schema-workers.ts'
import { Catalog } from './catalog.ts'
import { Configuration, type ConfigurationOptions } from './configuration.ts'
import { Deletion } from './deletion.ts'
import { EqualSchemas } from './equal-schemas.ts'
import { Registration } from './registration.ts'
import { SchemaWork } from './schema-work.ts'
import { SubjectGuard } from './subject-guard.ts'

export interface RegistryOptions extends ConfigurationOptions {
  readonly clock: Clock
  readonly workers: Pick<SchemaWorkers, 'run'>
  /** The lowest id of a new schema. Default: 1. */
  readonly firstId?: number
}

/**
 * The rules of the registry. Their methods reject with `RegistryError` if the client is to blame,
 * and with a `BrokerError` or a `NetworkError` if the cluster is.
 */
export class Registry {
  readonly catalog: Catalog
  readonly configuration: Configuration
  readonly registration: Registration
  readonly deletion: Deletion
  readonly guard: SubjectGuard
  readonly work: SchemaWork

  constructor(options: RegistryOptions) {
    const { clock, log, stored, workers } = options
    const configuration = new Configuration(options)
    const work = new SchemaWork(stored, workers)
    const equal = new EqualSchemas(clock, stored, work)
    const { firstId = 1 } = options
    this.catalog = new Catalog(log, stored)
    this.configuration = configuration
    this.registration = new Registration({ log, stored, configuration, work, equal, firstId })
    this.deletion = new Deletion(log, stored, configuration)
    this.guard = new SubjectGuard(log, stored)
    this.work = work
  }
}
