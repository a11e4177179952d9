/** Starts Ottla's schema registry as a child process: alone, or as a part of a broker. */
import { BrokerProcess, readyLine, startOttla } from "../../verify/harness/broker-process.js"
import type { CheckContext } from "../check.js"
import type { RunningTool } from "../../verify/harness/running-tool.js"
import { Skip } from "../work.js"

/** Resolves when `ottla registry` accepts requests. */
export async function startRegistry(bootstrap: string, port: number): Promise<RunningTool> {
  const args = ["registry", "--bootstrap-server", bootstrap, "--listen", `127.0.0.1:${port}`]
  const registry = startOttla(args)
  await registry.printed(readyLine)
  return registry
}

/** Errors: `Skip`. */
export async function brokerWithRegistry({
  against,
  brokerSettings,
}: CheckContext): Promise<{ readonly bootstrap: string; readonly url: string } & AsyncDisposable> {
  if (against === "kafka") throw new Skip("Apache Kafka has no schema registry")
  const broker = await BrokerProcess.start({ settings: brokerSettings })
  return { bootstrap: broker.bootstrap, url: broker.url, [Symbol.asyncDispose]: () => broker.stop() }
}
