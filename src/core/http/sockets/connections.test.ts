import assert from "node:assert/strict"
import { once } from "node:events"
import { connect, type Socket } from "node:net"
import { test } from "node:test"
import { recordedErrors } from "../../observe/fixtures/recorded-errors.js"
import { HttpConnections, spareConnectionsMax } from "./connections.js"
import { HttpServer } from "./server.js"

test("at the limit of connections probes are answered, other requests get 503, and silent connections are limited", async (t) => {
  const server = new HttpServer(recordedErrors().internalErrors, undefined, new HttpConnections(1))
  t.after(() => server.close())
  server.handle((_incoming, outgoing) => outgoing.end())
  const { port } = await server.listen({ host: "127.0.0.1", port: 0 }, 1000)
  const silent: Socket[] = []
  for (let count = 0; count <= spareConnectionsMax; count++) {
    silent.push(connect(port, "127.0.0.1").resume())
    await once(silent[count]!, "connect")
  }
  const replaced = once(silent[1]!, "close")
  for (const path of ["healthz", "readyz", "metrics"])
    assert.equal((await fetch(`http://127.0.0.1:${port}/${path}`)).status, 200)
  const refused = await fetch(`http://127.0.0.1:${port}/v1/topics`)
  assert.equal(refused.status, 503)
  assert.match(await refused.text(), /ottla.http.connections.max/)
  await replaced
  assert.equal(silent[1]!.bytesRead, 0)
})
