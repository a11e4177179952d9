/** Builds an application of Next without settings, whose route runs the programs of the smoke test. */
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { BrokerProcess } from "../../verify/harness/broker-process.js"
import { hangMs, until } from "../../verify/harness/until.js"
import { expect, freePort, repository, runOk, start, tail } from "../work.js"

export const nextPackages: readonly string[] = ["next@16.5.3", "react@19.3.1", "react-dom@19.3.1"]
const parts: readonly string[] = ["client", "kafkajs", "streams", "endlessLoop", "testBroker"]
const route = `import { parts } from "./smoke-parts.mjs"
export async function POST(request) {
  await parts[await request.text()](process.env.BOOTSTRAP)
  return new Response()
}
`

export async function inNext(cwd: string): Promise<string> {
  mkdirSync(join(cwd, "app"))
  writeFileSync(join(cwd, "app/route.js"), route)
  copyFileSync(join(repository, "compat/platforms/smoke-parts.mjs"), join(cwd, "app/smoke-parts.mjs"))
  const next = join(cwd, "node_modules/next/dist/bin/next")
  const env = { NEXT_TELEMETRY_DISABLED: "1" }
  await runOk(process.execPath, [next, "build"], { cwd, env, timeoutMs: 900_000 })
  const broker = await BrokerProcess.start()
  const port = await freePort()
  const server = start(process.execPath, [next, "start", "-H", "127.0.0.1", "-p", `${port}`], {
    cwd,
    env: { ...process.env, ...env, BOOTSTRAP: broker.bootstrap },
  })
  let output = ""
  for (const stream of [server.stdout, server.stderr]) stream!.on("data", (bytes: Buffer) => (output += bytes))
  try {
    await until("Next is ready", () => output.includes("Ready"))
    for (const body of parts) {
      const { ok } = await fetch(`http://127.0.0.1:${port}`, {
        method: "POST",
        body,
        signal: AbortSignal.timeout(hangMs),
      })
      expect(ok, `${body}: ${tail(output)}`)
    }
    return `built without settings; ${parts.length} programs work in a route`
  } finally {
    server.kill("SIGKILL")
    await broker.stop()
  }
}
