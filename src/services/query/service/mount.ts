/** Starts the query service when it is first used. */
import type { Cluster } from "../../../client/cluster/cluster.js"
import { ClientError, ClosedError } from "../../../client/errors.js"
import type { Env } from "../../../core/env/env.js"
import type { RunningQueries } from "../contract.js"
import { CallerQueries } from "./caller-queries.js"
import { secretLengthMin, type ServiceLogin, type ServiceOptions } from "./options.js"
import { QueryService } from "./service.js"

function refusing(reason: string): RunningQueries {
  const refuse = (): Promise<never> => Promise.reject(new ClientError("NO_QUERY_SERVICE", reason, false))
  return { check: refuse, start: refuse, terminate: refuse, list: async () => [], read: async () => undefined }
}

export class ServiceMount {
  /** Why the service cannot run. */
  readonly #refusal: string | undefined
  #service: QueryService | undefined
  #isClosed = false

  constructor(
    private readonly env: Env,
    private readonly login: ServiceLogin | undefined,
    private readonly options: ServiceOptions,
  ) {
    if (options.queriesMax === 0) this.#refusal = "this node runs no queries, because ottla.query.count.max is 0"
    else if (login === undefined)
      this.#refusal = "this node has no login of its own for queries. Use ottla query-service"
    else if (login.security !== undefined && (options.secret?.length ?? 0) < secretLengthMin)
      this.#refusal = `with security, queries keep running only if ottla.query.secret has at least ${secretLengthMin} characters`
  }

  /** Continues the stored queries. */
  start(): void {
    if (this.#refusal === undefined && !this.#isClosed)
      this.#service ??= new QueryService(this.env, this.login!, this.options)
  }

  /** `cluster` has the login of the caller, and `user` is the name in that login. */
  of(cluster: Cluster, user: string | undefined): RunningQueries {
    if (this.#isClosed) throw new ClosedError("the query service")
    this.start()
    return this.#service === undefined ? refusing(this.#refusal!) : new CallerQueries(this.#service, cluster, user)
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#service?.close()
  }
}
