import assert from "node:assert/strict"
import { mkdtempSync, rmSync } from "node:fs"
import { createServer } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { test } from "node:test"
import { byTier } from "../../../verify/harness/series.js"
import { HttpServer } from "../http/sockets/server.js"
import { simulate } from "../sim/world.js"
import { recordedErrors } from "../observe/fixtures/recorded-errors.js"
import { networkConformance, type WithNetwork } from "./network.conformance.js"
import { createNodeEnv, type NodeEnvOptions } from "./node/index.js"

const onMachine =
  (options: NodeEnvOptions): WithNetwork =>
  async (body) => {
    const root = mkdtempSync(join(tmpdir(), "ottla-network-"))
    const { network, disk, timers } = createNodeEnv(options)
    // Timers do not keep the process alive, but open connections do.
    const wait = (ms: number) => new Promise<void>((resolve) => void timers.after(ms, resolve))
    try {
      await body({ network, disk, root, wait })
    } finally {
      rmSync(root, { recursive: true, force: true })
    }
  }

networkConformance("real network", onMachine({}))
networkConformance("real network without native calls", onMachine({ native: false }))
networkConformance("simulated network", async (body) => {
  for (let seed = 0; seed < byTier(1, 3); seed++) {
    await simulate(seed, async (world) => {
      const { network, disk } = world.addNode("a").env
      await disk.makeDirectory("/root")
      await body({ network, disk, root: "/root", wait: (ms) => world.sleep(ms) })
    })
  }
})

/** Whether this machine has the address. */
const canListenAt = (host: string) =>
  new Promise<boolean>((resolve) => {
    const server = createServer().once("error", () => resolve(false))
    server.listen(0, host, () => server.close(() => resolve(true)))
  })

test("a listener named localhost is reachable at 127.0.0.1 and ::1 if both exist, also with a free port", async () => {
  const { network } = createNodeEnv()
  const listener = await network.listen({ host: "localhost", port: 0 }, (connection) => connection.end())
  const http = new HttpServer(recordedErrors().internalErrors)
  const { port } = await http.listen({ host: "localhost", port: 0 }, 0)
  for (const host of ["127.0.0.1", "::1"]) {
    if (!(await canListenAt(host))) continue
    ;(await network.connect({ host, port: listener.port })).destroy()
    ;(await network.connect({ host, port })).destroy()
  }
  // If the port is in use at one of the addresses, some clients would reach another server.
  await assert.rejects(
    network.listen({ host: "localhost", port }, () => {}),
    /EADDRINUSE/,
  )
  http.close()
  await listener.close()
})
