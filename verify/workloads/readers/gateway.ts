/** Runs a gateway with a query service and a console on the machine of a reader, and calls it. */
import { ConnectionError } from "../../../src/client/errors.js"
import { thrownText } from "../../../src/client/thrown-text.js"
import { ConsoleCaller, loadAllCode } from "../../../src/services/console/fixtures/console-world.js"
import { GatewayWorld, type Json } from "../../../src/services/gateway/fixtures/gateway-world.js"
import { Gateway } from "../../../src/services/gateway/gateway.js"
import { loadSqlCode } from "../../../src/services/gateway/sql/sql-runs.js"
import type { QueryEvent } from "../../../src/services/query/contract.js"
import type { Launcher } from "../../../src/services/query/service/options.js"
import { runQuery } from "../../../src/services/query/service/run-query.js"
import type { Program } from "./reader.js"

/** An import would complete outside the simulated time. */
export const loadGatewayCode = (): Promise<unknown> => Promise.all([loadAllCode(), loadSqlCode()])

export class HttpError extends Error {
  constructor(
    readonly status: number,
    text: string,
  ) {
    super(`status ${status}: ${text}`)
  }
}

function launcherOf({ env, bootstrap, watch }: Program): Launcher {
  return {
    keepOnly: async () => {},
    launch(stored, onReport) {
      const stopping = new AbortController()
      const login = { bootstrap: [bootstrap], security: undefined }
      const streams = { stateDir: "/state" }
      const running = runQuery(env, stored, { login, streams, signal: stopping.signal, onReport })
      // The service starts a query again that has found no broker.
      watch(running.catch((error: unknown) => (error instanceof ConnectionError ? undefined : Promise.reject(error))))
      const stop = (): void => stopping.abort()
      return { ended: running.then(() => "stopped", thrownText), stop, kill: stop }
    },
  }
}

export class OwnGateway {
  readonly console: ConsoleCaller
  readonly #http: GatewayWorld

  constructor(program: Program, savesQueries = false) {
    const queries = { secret: undefined, queriesMax: 5, tableBytesMax: 1 << 20, launcher: launcherOf(program) }
    const gateway = new Gateway(program.env, {
      bootstrap: program.bootstrap,
      version: "0",
      isOnLoopback: true,
      console: { isReadOnly: false },
      ...(savesQueries && { queries, resumesQueries: true }),
    })
    this.#http = new GatewayWorld(undefined as never, gateway, { remoteAddress: "127.0.0.1" })
    this.console = new ConsoleCaller(this.#http)
  }

  /** With a body it is a POST. Errors: HttpError. */
  async call(path: string, body?: object, signal?: AbortSignal): Promise<Json> {
    const { status, text, json } = await this.#http.ask(body ? "POST" : "GET", path, body, signal && { signal })
    if (status !== 200) throw new HttpError(status, text)
    return json
  }

  /** Yields the lines of a streamed response. Errors: HttpError. */
  async *lines(path: string, body?: object): AsyncGenerator<string> {
    const response = await this.#http.request(body ? "POST" : "GET", path, body && JSON.stringify(body))
    if (!response.ok) throw new HttpError(response.status, await response.text())
    let rest = ""
    for await (const chunk of response.body!) {
      const lines = (rest + Buffer.from(chunk).toString()).split("\n")
      rest = lines.pop()!
      yield* lines
    }
  }

  /** Yields the events of a text of SQL, and throws its error. */
  async *sql(sql: string): AsyncGenerator<QueryEvent> {
    for await (const line of this.lines("/sql", { sql })) {
      const event: QueryEvent | undefined = line === "" ? undefined : JSON.parse(line)
      if (event?.type === "error") throw new Error(event.message)
      if (event !== undefined) yield event
    }
  }

  close(): Promise<void> {
    return this.#http.gateway.close()
  }
}
