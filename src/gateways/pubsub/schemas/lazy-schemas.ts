import type { Gateway } from '../gateway.ts'
import type { Handlers } from '../methods.ts'
import type { Validate } from '../topics/publishing.ts'
import type { Schemas } from './schemas.ts'

type SchemaHandlers = Pick<Handlers, keyof Schemas['handlers']>

/** Loads the code for schemas when the first call needs it. */
export class LazySchemas {
  readonly #gateway: Gateway
  #loading: Promise<Schemas> | undefined

  constructor(gateway: Gateway) {
    this.#gateway = gateway
  }

  readonly validate: Validate = this.#lazy((schemas) => schemas.validate)

  readonly handlers: SchemaHandlers = {
    CreateSchema: this.#lazy(({ handlers }) => handlers.CreateSchema),
    GetSchema: this.#lazy(({ handlers }) => handlers.GetSchema),
    ListSchemas: this.#lazy(({ handlers }) => handlers.ListSchemas),
    ListSchemaRevisions: this.#lazy(({ handlers }) => handlers.ListSchemaRevisions),
    CommitSchema: this.#lazy(({ handlers }) => handlers.CommitSchema),
    RollbackSchema: this.#lazy(({ handlers }) => handlers.RollbackSchema),
    DeleteSchemaRevision: this.#lazy(({ handlers }) => handlers.DeleteSchemaRevision),
    DeleteSchema: this.#lazy(({ handlers }) => handlers.DeleteSchema),
    ValidateSchema: this.#lazy(({ handlers }) => handlers.ValidateSchema),
    ValidateMessage: this.#lazy(({ handlers }) => handlers.ValidateMessage),
  }

  #lazy<Given extends unknown[], Result>(
    pick: (schemas: Schemas) => (...given: Given) => Promise<Result>,
  ): (...given: Given) => Promise<Result> {
    return async (...given) => {
      this.#loading ??= import('./schemas.ts').then(({ Schemas }) => new Schemas(this.#gateway))
      return pick(await this.#loading)(...given)
    }
  }
}
