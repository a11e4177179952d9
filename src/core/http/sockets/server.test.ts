import assert from "node:assert/strict"
import { once } from "node:events"
import { connect } from "node:net"
import { test } from "node:test"
import { recordedErrors } from "../../observe/fixtures/recorded-errors.js"
import { httpListener } from "./listener.js"
import { RelayReceiver } from "./relay/receiver.js"
import { RelaySender } from "./relay/sender.js"
import { type HttpListenerFunction, HttpServer, refuseForNow, whenLoaded } from "./server.js"

test("an incomplete body ends after a time limit, a stream of lines does not", async () => {
  const server = new HttpServer(recordedErrors().internalErrors, 50)
  const received: string[] = []
  server.handle((incoming, outgoing) => {
    incoming.on("data", (bytes: Buffer) => received.push(String(bytes)))
    incoming.on("end", () => outgoing.end("whole"))
    incoming.on("error", () => {})
  })
  const { port } = await server.listen({ host: "127.0.0.1", port: 0 }, 1000)
  const begin = (type: string) => {
    const socket = connect(port, "127.0.0.1")
    socket
      .setEncoding("utf8")
      .write(
        `POST / HTTP/1.1\r\nhost: localhost\r\ncontent-type: ${type}\r\ntransfer-encoding: chunked\r\n\r\n3\r\n{}\n\r\n`,
      )
    return socket
  }
  const lines = begin("application/x-ndjson; charset=utf-8")
  const [refusal] = (await once(begin("application/json"), "data")) as [string]
  assert.match(refusal, /^HTTP\/1.1 408 /)
  lines.write("3\r\n[]\n\r\n0\r\n\r\n")
  const [answer] = (await once(lines, "data")) as [string]
  assert.match(answer, /^HTTP\/1.1 200 .*whole/s)
  assert.deepEqual(received.sort(), ["[]\n", "{}\n", "{}\n"])
  server.close()
})

const defect = (): never => {
  throw new TypeError("a defect")
}

const defects: Record<string, HttpListenerFunction> = {
  "at once": defect,
  "after a wait": async () => defect(),
  "when it is loaded": whenLoaded(Promise.resolve({ listener: defect })),
  "with an invalid header": httpListener({
    fetch: defect,
    answerPlain: async () => ({ status: 200, headers: { name: "two\nlines" }, body: "" }),
  }),
}

for (const isRelayed of [false, true])
  for (const [when, failing] of Object.entries(defects))
    test(`a ${isRelayed ? "relayed" : "direct"} listener that fails ${when} closes only its connection`, async (t) => {
      const { internalErrors, logged } = recordedErrors()
      const server = new HttpServer(internalErrors)
      const listener: HttpListenerFunction = (incoming, outgoing) =>
        incoming.url === "/fails" ? failing(incoming, outgoing) : outgoing.writeHead(200).end("well")
      const receiver = new RelayReceiver(listener, (messages) => sender.receive(messages))
      const sender: RelaySender = new RelaySender(internalErrors, (messages) => receiver.receive(messages))
      server.handle(isRelayed ? (incoming, outgoing) => sender.relay(incoming, outgoing) : listener)
      const { port } = await server.listen({ host: "127.0.0.1", port: 0 }, 1000)
      t.after(() => server.close())
      await assert.rejects(fetch(`http://127.0.0.1:${port}/fails`))
      assert.equal(await (await fetch(`http://127.0.0.1:${port}/`)).text(), "well")
      assert.match(logged.join(), /^TypeError/)
      assert.equal(internalErrors.count, 1)
    })

test("a page of an allowed origin can read that the server is starting", async () => {
  const origin = "https://app.example.com"
  const server = new HttpServer(recordedErrors().internalErrors)
  server.handle(refuseForNow({ hosts: [], origins: [origin] }))
  const { port } = await server.listen({ host: "127.0.0.1", port: 0 }, 1000)
  const ask = async (method: string) => {
    const sent = { origin, "access-control-request-method": "POST" }
    const { status, headers } = await fetch(`http://127.0.0.1:${port}/topics`, { method, headers: sent })
    return [status, headers.get("access-control-allow-origin")]
  }
  const answers = [await ask("OPTIONS"), await ask("POST")]
  server.close()
  assert.deepEqual(answers, [
    [204, origin],
    [503, origin],
  ])
})
