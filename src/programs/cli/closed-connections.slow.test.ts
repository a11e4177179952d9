import assert from "node:assert/strict"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { test } from "node:test"
import { sampler } from "../../../verify/harness/series.js"
import { BrokerProcess } from "../../../verify/harness/broker-process.js"
import { freePort } from "../../../verify/harness/free-port.js"
import { temporaryDirectory } from "../../../verify/harness/processes.js"
import { zeroUuid } from "../../core/base/ids.js"
import { certificate, host, type RawEnd, rawClient, transports } from "../../core/net/fixtures/real-sockets.js"
import { produce } from "../../core/protocol/messages/produce.js"
import { saslHandshake } from "../../core/protocol/messages/sasl-handshake.js"
import { encodeRequest } from "../../core/protocol/request-header.js"

async function expectNoInternalError(broker: BrokerProcess, metricsUrl: string): Promise<void> {
  const metrics = await (await fetch(`${metricsUrl}/metrics`)).text()
  assert.match(metrics, /^ottla_internal_errors_total\S* 0$/m)
  assert.match(metrics, /^ottla_http_internal_errors_total\S* 0$/m)
  await broker.stop()
  assert.doesNotMatch(broker.lastLines, / ERROR |\n +at /)
}

test("a client without a login cannot end the broker with a request that it completes after the refusal", async (t) => {
  const [port, monitoringPort] = [await freePort(), await freePort()]
  const settings = {
    listeners: `SASL_PLAINTEXT://${host}:${port}`,
    "inter.broker.listener.name": "SASL_PLAINTEXT",
    "sasl.enabled.mechanisms": "PLAIN",
    "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "listener.name.sasl_plaintext.plain.sasl.jaas.config":
      'org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b" user_a="b";',
    "ottla.monitoring.listeners": `http://${host}:${monitoringPort}`,
  }
  const broker = await BrokerProcess.start({ port, settings })
  t.after(() => broker.kill())
  const topicData = [{ name: "t", topicId: zeroUuid, partitionData: [{ index: 0, records: Buffer.alloc(2000) }] }]
  const next = Buffer.concat(encodeRequest(produce, 3, 2, "test", { acks: 0, timeoutMs: 1, topicData }) as Buffer[])
  const peer = await rawClient("plain", port)
  const handshake = encodeRequest(saslHandshake, 1, 1, "test", { mechanism: "GSSAPI" }) as Buffer[]
  peer.socket.resume().write(Buffer.concat([...handshake, next.subarray(0, 1000)]))
  await peer.ended
  peer.socket.end(next.subarray(1000))
  await peer.closed
  await expectNoInternalError(broker, `http://${host}:${monitoringPort}`)
})

const head = (line: string, ...headers: string[]) =>
  [`${line} HTTP/1.1`, "host: localhost", ...headers, "\r\n"].join("\r\n")
const post = "POST /topics/t/messages/batch"
const batch = '{"messages":[{"value":"AAAA"}]}'

/** They take the different paths of a request: the main thread, the plain path, the general one, and two streams. */
const requests = [
  head("GET /readyz"),
  head(post, "content-type: application/json", `content-length: ${batch.length}`) + batch,
  `${head(post, "content-type: application/json", "transfer-encoding: chunked")}1f\r\n${batch}\r\n0\r\n\r\n`,
  `${head(post, "content-type: application/x-ndjson", "transfer-encoding: chunked")}11\r\n{"value":"AAAA"}\n\r\n0\r\n\r\n`,
  head("GET /topics/t/messages", "accept: text/event-stream"),
]

/** Each line of the head has one cut, and the end of the request has one at each byte. */
const cutsOf = ({ length }: string): number[] =>
  Array.from({ length: length + 1 }, (_, at) => at).filter((at) => at % 16 === 0 || at > length - 24)

const closings: Record<string, (peer: RawEnd, start: string, rest: string) => Promise<unknown>> = {
  async "the client's end"(peer, start) {
    peer.socket.end(start)
  },
  async "the client's reset"(peer, start) {
    await peer.write(Buffer.from(start))
    peer.reset()
  },
  async "a malformed byte"(peer, start, rest) {
    await peer.write(Buffer.from(`${start}\0\0\r\0`))
    peer.socket.end(rest)
  },
  async "the response to an earlier request"(peer, start, rest) {
    peer.socket.write(head("GET /topics", "connection: close") + start)
    await peer.ended
    peer.socket.end(rest)
  },
  async "the refusal of a body that is too large"(peer, start, rest) {
    peer.socket.write(head(post, "content-type: application/json", "content-length: 999999999") + start)
    await new Promise((resolve) => peer.socket.once("data", resolve))
    peer.socket.end(rest)
  },
}

test("the HTTP ports survive each kind of close in each part of a request", async (t) => {
  const ports = { plain: await freePort(), TLS: await freePort() }
  const keyStore = join(temporaryDirectory("keys"), "node.pem")
  writeFileSync(keyStore, certificate.key + certificate.cert)
  const settings = {
    "ottla.http.listeners": `http://${host}:${ports.plain},https://${host}:${ports.TLS}`,
    "ssl.keystore.type": "PEM",
    "ssl.keystore.location": keyStore,
  }
  const broker = await BrokerProcess.start({ httpPort: ports.plain, settings })
  t.after(() => broker.kill())
  const send = () =>
    fetch(`${broker.url}/topics/t/messages/batch`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: batch,
    })
  const first = await send()
  assert.equal(first.status, 200, await first.text())
  const isSampled = sampler(7)
  for (const transport of transports)
    for (const close of Object.values(closings))
      for (const request of requests)
        if (isSampled())
          await Promise.all(
            cutsOf(request).map(async (at) => {
              const peer = await rawClient(transport, ports[transport])
              peer.socket.resume()
              await close(peer, request.slice(0, at), request.slice(at))
              await peer.closed
            }),
          )
  assert.equal((await send()).status, 200)
  await expectNoInternalError(broker, broker.url)
})
