/** Starts the SQL texts of one caller, for the HTTP API and the console, and limits their number. */
import type { ClientCore } from "../../../client/core.js"
import type { RegistryClient } from "../../../client/schema/registry-client.js"
import { Serde } from "../../../client/schema/serde.js"
import { tooMany } from "../../../core/http/problem.js"
import type { QuerySettings, RunningQueries } from "../../query/contract.js"
import type { ServedRun } from "../../query/served-run.js"
import { clientOf } from "../../registry/in-process.js"
import type { Services } from "../services.js"

/** Of all callers. Each can hold the state of a SELECT. */
export const sqlRunsMax = 32

export interface SqlRequest {
  readonly sql: string
  readonly settings: QuerySettings
  readonly isReadOnly?: boolean
  /** Default: that of the gateway. */
  readonly registry?: RegistryClient
}

let code: Promise<typeof import("../../query/served-run.js")> | undefined

/** A simulation calls it first, because it cannot wait for a file. */
export function loadSqlCode(): NonNullable<typeof code> {
  code ??= import("../../query/served-run.js")
  return code
}

export class SqlRuns {
  readonly #runs = new Set<ServedRun>()

  constructor(
    private readonly services: Services,
    private readonly newClient: () => ClientCore,
  ) {}

  /** Errors: Problem 429. */
  async start({ sql, settings, isReadOnly, registry }: SqlRequest): Promise<ServedRun> {
    const { ServedRun } = await loadSqlCode()
    const { services } = this
    const queries = services.queryService && ((): RunningQueries => services.runningQueries()!)
    const { env, admin, lookup, sqlRuns, occupancy } = services
    const max = occupancy.shareOf(sqlRunsMax)
    if (sqlRuns.count >= sqlRunsMax || this.#runs.size >= max) throw tooMany("SQL requests", max, "end a push query")
    // Its own connections, because its requests wait for records.
    const client = this.newClient()
    const serde = async (): Promise<Serde> => new Serde(registry ?? clientOf(services.registry))
    const run = new ServedRun(sql, { env, client, admin, lookup, settings, isReadOnly, queries, serde })
    const release = services.hold()
    sqlRuns.count++
    this.#runs.add(run)
    void run.ended.then(() => {
      sqlRuns.count--
      this.#runs.delete(run)
      release()
      return Promise.allSettled([client.close()])
    })
    return run
  }

  stop(): void {
    for (const run of this.#runs) run.stop()
  }
}
