/** Starts Ottla's schema registry as a child process: alone, or as a part of a broker. */
import { join } from "node:path"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import type { CheckContext } from "../check.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { freePort, repository, Skip, start, temporaryDirectory } from "../work.js"

/** Resolves when `ottla registry` accepts requests. */
export async function startRegistry(bootstrap: string, port: number): Promise<RunningTool> {
  const args = ["registry", "--bootstrap-server", bootstrap, "--listen", `127.0.0.1:${port}`]
  const child = start(process.execPath, [join(repository, "dist/ottla.js"), ...args])
  const registry = new RunningTool("ottla registry", child)
  await registry.until("it is ready", () => registry.output.includes("ottla is ready"))
  return registry
}

/** Errors: `Skip`. */
export async function brokerWithRegistry({
  against,
  brokerSettings,
}: CheckContext): Promise<{ readonly bootstrap: string; readonly url: string } & AsyncDisposable> {
  if (against === "kafka") throw new Skip("Apache Kafka has no schema registry")
  const url = `http://127.0.0.1:${await freePort()}`
  const broker = await BrokerProcess.start({
    port: await freePort(),
    dataDirectory: join(temporaryDirectory("registry"), "data"),
    settings: { ...brokerSettings, "ottla.http.listeners": url },
  })
  return { bootstrap: broker.bootstrap, url, [Symbol.asyncDispose]: () => broker.stop() }
}
