import assert from "node:assert/strict"
import { once } from "node:events"
import { connect as connectHttp2 } from "node:http2"
import { connect } from "node:net"
import { text } from "node:stream/consumers"
import { test } from "node:test"
import { hangMs } from "../../../../verify/harness/until.js"
import { start } from "../../../../verify/harness/processes.js"
import { RunningTool } from "../../../../verify/harness/running-tool.js"

async function running(parts: string): Promise<RunningTool> {
  const program = `
    import { createServer } from "node:http"
    import { closeOnSignal } from ${JSON.stringify(new URL("../../../client/close-on-signal.js", import.meta.url))}
    const server = createServer().listen(0, "127.0.0.1").on("close", () => console.log("server"))
    closeOnSignal(${parts})
    console.log("ready")`
  const tool = new RunningTool("the program", start(process.execPath, ["--input-type=module", "-e", program]))
  await tool.printed(/ready/)
  return tool
}

test("a signal closes the parts in order, and the process ends by itself", async () => {
  const tool = await running(`server, { close: async () => console.log("client") }, () => console.log("pool")`)
  assert.equal(await tool.end("SIGTERM"), 0)
  assert.equal(tool.output, "ready\nserver\nclient\npool\n")
})

test("a part that fails does not keep the others open", async () => {
  const tool = await running(`() => Promise.reject(new Error("no database")), server`)
  assert.equal(await tool.end("SIGINT"), 1)
  assert.match(tool.output, /no database/)
})

test("a later signal ends a process that is stuck", async () => {
  const tool = await running(`() => new Promise(() => setTimeout(console.log, 600, "stuck")), server`)
  tool.child.kill("SIGTERM")
  await tool.printed(/stuck/)
  assert.equal(await tool.end("SIGTERM"), 143)
})

/** Its server responds to `/slow` some time after the signal, and finishes no other request. */
async function serving(module: string, parts: string, limits: object): Promise<[RunningTool, port: number]> {
  const program = `
    import { createServer } from "node:${module}"
    import { closeOnSignalWithin } from ${JSON.stringify(new URL("./close-on-signal.js", import.meta.url))}
    const server = createServer((request, response) => {
      if (request.url === "/slow") process.once("SIGTERM", () => setTimeout(() => response.end("finished"), 200))
      if (request.url === "/head") response.writeHead(200, { "Content-Type": "text/event-stream" }).write(":\\n\\n")
      console.log("got", request.url)
    })
    server.on("upgrade", () => console.log("got /socket")).on("close", () => console.log("server"))
    const limits = { streamsMs: 0, requestsMs: 1e6, partMs: 1e6, exitMs: 0, ...${JSON.stringify(limits)} }
    closeOnSignalWithin(limits, [${parts}, () => console.log("last")])
    server.listen(0, "127.0.0.1", () => console.log("port", server.address().port))`
  const tool = new RunningTool("the program", start(process.execPath, ["--input-type=module", "-e", program]))
  return [tool, Number((await tool.printed(/port (\d+)/))[1])]
}

/** Resolves with all that the server has sent when it closes the connection. */
function get(port: number, path: string, ...headers: string[]): Promise<string> {
  const socket = connect(port, "127.0.0.1")
  socket.write([`GET ${path} HTTP/1.1`, "Host: a", ...headers, "", ""].join("\r\n"))
  return text(socket).catch(String)
}

for (const part of ["server", "() => void server.close()"])
  test(`running requests finish, and event streams and WebSockets are closed: ${part}`, async () => {
    const [tool, port] = await serving("http", part, {})
    const slow = get(port, "/slow")
    void get(port, "/events", "Accept: text/event-stream")
    void get(port, "/socket", "Connection: Upgrade", "Upgrade: websocket")
    await tool.printed(/(got .*\n){3}/)
    assert.equal(await tool.end("SIGTERM"), 0)
    assert.match(await slow, /Connection: close.*finished/s)
    assert.match(tool.output, /server\nlast\n$/)
  })

test("a session of HTTP/2 ends after its running request", async () => {
  const [tool, port] = await serving("http2", "server", {})
  const session = connectHttp2(`http://127.0.0.1:${port}`)
  const ended = Promise.all([text(session.request({ ":path": "/slow" })), once(session, "close")])
  await tool.printed(/got/)
  assert.equal(await tool.end("SIGTERM"), 0)
  assert.equal((await ended)[0], "finished")
})

test("an event stream is known by the headers of writeHead", async () => {
  const [tool, port] = await serving("http", "server", {})
  void get(port, "/head")
  await tool.printed(/got/)
  assert.equal(await tool.end("SIGTERM"), 0)
  assert.equal(tool.stderr, "")
})

test("the event streams of HTTP/2 are closed, and its requests finish", async () => {
  const [tool, port] = await serving("http2", "server", {})
  const session = connectHttp2(`http://127.0.0.1:${port}`)
  for (const headers of [{ ":path": "/head" }, { ":path": "/events", accept: "text/event-stream" }])
    session.request(headers).resume()
  const slow = text(session.request({ ":path": "/slow" }))
  await tool.printed(/(got .*\n){3}/)
  assert.equal(await tool.end("SIGTERM"), 0)
  assert.deepEqual([await slow, tool.stderr], ["finished", ""])
})

for (const module of ["http", "net"])
  test(`a connection of node:${module} that does not finish is closed at the limit`, async () => {
    const [tool, port] = await serving(module, "server", { requestsMs: 100 })
    void get(port, "/never")
    await tool.printed(/got/)
    assert.equal(await tool.end("SIGTERM"), 0)
    assert.match(tool.stderr, /still has connections after 100 ms/)
    assert.match(tool.stdout, /last/)
  })

test("a part that hangs is named, the next ones are closed, and the process ends", async () => {
  const [tool] = await serving("http", "function endPool() { return new Promise(() => {}) }", { partMs: 100 })
  assert.equal(await tool.end("SIGTERM"), 1)
  assert.match(tool.stderr, /part 1 \(endPool\) is not closed.*Open: .*TCPServerWrap/s)
  assert.match(tool.stdout, /last/)
})

for (const reader of ["consumer", "queue"])
  test(`the limit of a part leaves the handlers of a ${reader} their stopTimeout`, async () => {
    const program = `
      import { closeOnSignalWithin } from ${JSON.stringify(new URL("./close-on-signal.js", import.meta.url))}
      import { createBroker } from ${JSON.stringify(new URL("../../../programs/testing/index.js", import.meta.url))}
      const broker = await createBroker({ topics: { jobs: 1 } })
      await broker.produce("jobs", "tea")
      const client = broker.client()
      closeOnSignalWithin({ partMs: 100 }, [() => client.close(), () => process.exit()])
      const handler = async () => {
        process.kill(process.pid, "SIGTERM")
        await new Promise((resolve) => setTimeout(resolve, 500))
        console.log("finished")
      }
      await client.${reader}({ group: "g", topics: ["jobs"], from: "earliest" }).run(handler, { stopTimeout: ${hangMs} })`
    const tool = new RunningTool("the program", start(process.execPath, ["--input-type=module", "-e", program]))
    assert.equal(await tool.ended(), 0, tool.output)
    assert.match(tool.stdout, /finished/)
  })
