/** Runs SQL on one simulated machine, as `ottla query` or as an instance of the query service. */
import { ClientCore } from "../../src/client/core.js"
import { thrownText } from "../../src/client/thrown-text.js"
import type { SimulatedNode } from "../../src/core/sim/node.js"
import type { QueryEvent } from "../../src/services/query/contract.js"
import { execute } from "../../src/services/query/executor.js"
import type { RunOptions } from "../../src/services/query/run.js"
import { ServiceMount } from "../../src/services/query/service/mount.js"
import type { Launcher } from "../../src/services/query/service/options.js"
import { runQuery } from "../../src/services/query/service/run-query.js"
import { StreamsCore } from "../../src/streams/runtime/core.js"
import type { SqlRow } from "../../src/streams/sql/queries.js"
import { parseScript } from "../../src/streams/sql/script.js"

const bytesMax = 1 << 24

/** One process. A machine that was killed starts again. */
export class SqlProcess {
  /** Errors that have ended a statement or a query. */
  readonly errors: string[] = []
  readonly notes = new Set<string>()
  readonly client: ClientCore
  readonly #env: SimulatedNode["env"]
  readonly #stopping = new AbortController()
  readonly #running: Promise<unknown>[] = []
  #service: ServiceMount | undefined

  constructor(
    readonly node: SimulatedNode,
    private readonly bootstrap: string[],
  ) {
    this.#env = node.alive ? node.env : node.restart()
    this.client = new ClientCore(this.#env, { bootstrap })
  }

  /** It continues the stored queries, and runs those of later statements. */
  startService(): void {
    const login = { bootstrap: this.bootstrap, security: undefined }
    const launch: Launcher["launch"] = (stored, onReport) => {
      const stopping = new AbortController()
      const streams = { stateDir: "/state", stateMemoryBytes: bytesMax }
      const ended = runQuery(this.#env, stored, { login, streams, signal: stopping.signal, onReport }).then(
        () => "stopped",
        (error: unknown) => this.#fail(error),
      )
      const stop = (): void => stopping.abort()
      return { ended, stop, kill: stop }
    }
    const launcher = { launch, keepOnly: async (): Promise<void> => {} }
    const options = { secret: undefined, queriesMax: 5, tableBytesMax: bytesMax, launcher }
    this.#service = new ServiceMount(this.#env, login, options)
    this.#service.start()
  }

  /** Resolves when the statements have ended. An error is added to `errors`. */
  run(text: string, onRow: (row: SqlRow) => void = () => {}): Promise<void> {
    const running = this.#execute(text, onRow).catch((error: unknown) => void this.#fail(error))
    this.#running.push(running)
    return running
  }

  async #execute(text: string, onRow: (row: SqlRow) => void): Promise<void> {
    const { client, bootstrap } = this
    const [env, service] = [this.#env, this.#service]
    const application: RunOptions["application"] = (topology, { applicationId, from }, onError) =>
      new StreamsCore(env, topology, { bootstrap, group: applicationId, from, onError })
    const emit = async (event: QueryEvent): Promise<void> => {
      if (event.type === "rows") for (const row of event.rows) onRow(row)
      if (event.type === "note") this.notes.add(event.message)
    }
    await execute(parseScript(text), {
      ...{ env, client, admin: client.admin(), settings: {}, emit, memoryBytesMax: bytesMax },
      ...(service ? { queries: () => service.of(client.cluster, undefined) } : { application }),
      signal: this.#stopping.signal,
    })
  }

  #fail(error: unknown): string {
    if (!this.#stopping.signal.aborted) this.errors.push(thrownText(error))
    return thrownText(error)
  }

  async stop(): Promise<void> {
    this.#stopping.abort()
    await Promise.all([...this.#running, this.#service?.close()])
    await this.client.close()
  }
}
