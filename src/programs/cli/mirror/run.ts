/** `ottla mirror run`: copies for a translated mirror until it gets a signal, and serves its metrics. */
import { mirrorStates } from "../../../client/admin/mirror-types.js"
import { ConfigError } from "../../../client/errors.js"
import { Client } from "../../../client/index.js"
import { thrownText } from "../../../client/thrown-text.js"
import { resolveHttpListeners } from "../../../core/config/http-listeners.js"
import type { Env } from "../../../core/env/env.js"
import { InternalErrors } from "../../../core/observe/internal-errors.js"
import { HttpServer } from "../../../core/http/sockets/server.js"
import { Runner } from "../../../services/mirror/translated/runner.js"
import { exposition, Samples } from "../../../core/observe/exposition.js"
import { clientOptionsFor } from "../../command/connection/connection.js"
import { CommandError, UsageError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { ProcessMetrics } from "../../server/process-metrics.js"
import { whenAskedToStop } from "../../command/run-until-stopped.js"
import { runSession, type SessionFlags } from "../../command/session.js"
import { mirrorsWith } from "./modes.js"
import { type SourceFlags, sourceProperties } from "./source.js"

export interface RunFlags extends SessionFlags, Omit<SourceFlags, "set"> {
  readonly metrics?: string
}

function samplesOf(runner: Runner) {
  const { name: mirror, topics, counters } = runner
  const samples = new Samples({ mirror })
  const partitions = topics.flatMap(({ name, partitions }) => partitions.map((each) => ({ topic: name, ...each })))
  for (const { topic, partition, state, lagRecords, lagMs } of partitions) {
    if (state === "STOPPED") continue
    if (lagRecords !== null) samples.add("ottla_mirror_lag_records", lagRecords, { topic, partition })
    if (lagMs !== null) samples.add("ottla_mirror_lag_seconds", lagMs / 1000, { topic, partition })
  }
  for (const state of mirrorStates)
    samples.add("ottla_mirror_partitions", partitions.filter((each) => each.state === state).length, { state })
  samples.add("ottla_mirror_bytes_total", counters.bytes)
  samples.add("ottla_mirror_errors_total", counters.errors)
  samples.add("ottla_condition", runner.conditions().length > 0 ? 1 : 0, { kind: "mirror" })
  return samples.finish()
}

/** Errors: CommandError. */
async function serveMetrics(
  env: Env,
  address: string,
  runner: Runner,
  say: (line: string) => void,
): Promise<HttpServer> {
  const errors: string[] = []
  const [listener] = resolveHttpListeners([`http://${address}`], errors)
  if (listener === undefined) throw new UsageError(`--metrics: ${address} is not an address such as 127.0.0.1:9404`)
  const ofProcess = new ProcessMetrics()
  const server = new HttpServer(new InternalErrors(env))
  server.handle(({ url = "" }, outgoing) => {
    if (url.split("?")[0] !== "/metrics") return void outgoing.writeHead(404).end("only /metrics is served\n")
    outgoing.writeHead(200, { "content-type": "text/plain; version=0.0.4; charset=utf-8" })
    outgoing.end(exposition([...samplesOf(runner), ...ofProcess.samples()]))
  })
  const { port } = await server.listen(listener, 0).catch((error: unknown) => {
    throw new CommandError(`--metrics: cannot listen at ${address}: ${thrownText(error)}`)
  })
  say(`metrics: http://${address.replace(/\d+$/, String(port))}/metrics`)
  return server
}

export const run = (io: Io, flags: RunFlags, name: string): Promise<number> =>
  runSession(
    io,
    flags,
    async (session) => {
      const { env, client, say } = session
      const local = [...sourceProperties(io, flags)].filter(([setting]) => !setting.startsWith("mirror."))
      if ((await mirrorsWith(session, name)) === session.admin.mirrors)
        throw new CommandError(`the mirror ${name} is exact: its brokers copy, so it needs no runner`)
      const runner = new Runner(client, name, async ({ settings, secrets }) => {
        if (secrets.length > 0 && flags.sourceConfig === undefined && flags.sourceProfile === undefined)
          throw new ConfigError(
            `${secrets.join(", ")} is not stored in the cluster. Add --source-config or --source-profile`,
          )
        const properties = new Map([...Object.entries(settings), ...local])
        const options = await clientOptionsFor(io, env, { properties }).catch((error: unknown) => {
          throw error instanceof CommandError ? new ConfigError(`the source: ${error.message}`) : error
        })
        return new Client({
          ...options,
          clientId: "ottla-mirror",
          allowAutoTopicCreation: false,
          logger: {},
          tracing: false,
        })
      })
      const server = flags.metrics === undefined ? undefined : await serveMetrics(env, flags.metrics, runner, say)
      whenAskedToStop(io, () => runner.stop())
      await runner.run().finally(() => server?.close())
      return undefined
    },
    { clientId: "ottla-mirror" },
  )
