/**
 * Runs one load on an HTTP API, in its own process. `load-worker.js requests PORT PATH RECORDS RECORD_BYTES CONNECTIONS
 * SECONDS` sends records with POST requests. `load-worker.js readers PORT TOPIC READERS RECORDS` opens event streams,
 * and measures until each has got all records. `load-worker.js get PORT PATH CONNECTIONS SECONDS` repeats a GET.
 * `load-worker.js batches PORT TOPIC BATCH_RECORDS CONNECTIONS RECORDS` publishes keyed records of 1 KB with a header,
 * and `load-worker.js polls PORT TOPIC BATCH_RECORDS RECORDS` reads them in a new group.
 *
 * Except for polls, it uses raw sockets and prepared requests, with one request in flight on each connection, so that
 * the result shows the server and not the client. Prints one line of JSON.
 */
import { once } from "node:events"
import { connect, type Socket } from "node:net"

const host = "127.0.0.1"
const headersEnd = Buffer.from("\r\n\r\n")
/** A longer response is an error. */
const answerBytesMax = 1 << 20
const readersWaitMsMax = 120_000
/** Number of sockets that are opened at the same time. The server's queue of new connections is limited. */
const opensAtOnce = 50

const fail = (what: string): never => {
  throw new Error(what)
}

function requestOf(method: string, path: string, body: string): Buffer {
  const lines = [`${method} ${path} HTTP/1.1`, "Host: localhost", "Content-Type: application/json"]
  return Buffer.from(`${lines.join("\r\n")}\r\nContent-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`)
}

/**
 * Sends `request` repeatedly while `goesOn` returns true, each time after the last response. Resolves with the socket
 * at the end.
 */
function lane(port: number, request: Buffer, goesOn: () => boolean): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect({ port, host, noDelay: true }, () => socket.write(request))
    let rest: Buffer | undefined
    socket.on("error", reject)
    socket.on("close", () => reject(new Error("the server closed a connection")))
    socket.on("data", (chunk: Buffer) => {
      const bytes = rest === undefined ? chunk : Buffer.concat([rest, chunk])
      const end = bytes.indexOf(headersEnd)
      if (end < 0 || bytes.length < end + 4 + lengthIn(bytes.toString("latin1", 0, end))) {
        if (bytes.length > answerBytesMax) reject(new Error("an answer is too long"))
        rest = bytes
        return
      }
      rest = undefined
      if (!bytes.toString("latin1", 0, 12).endsWith(" 200"))
        reject(new Error(`refused: ${bytes.toString("latin1", 0, 500)}`))
      if (goesOn()) socket.write(request)
      else {
        socket.removeAllListeners("close")
        socket.destroy()
        resolve()
      }
    })
  })
}

const lengthIn = (headers: string): number =>
  Number(/\r\ncontent-length: (\d+)/i.exec(headers)?.[1] ?? fail(`no length: ${headers}`))

function recordsBody(records: number, recordBytes: number): string {
  const record = `{"value":"${Buffer.alloc(recordBytes, "v").toString("base64")}"}`
  return records === 1 ? record : `{"messages":[${Array.from({ length: records }, () => record).join()}]}`
}

async function requests(port: number, request: Buffer, connections: number, seconds: number) {
  const began = performance.now()
  const endsAt = began + seconds * 1000
  let answered = 0
  await Promise.all(
    Array.from({ length: connections }, () =>
      lane(port, request, () => {
        answered++
        return performance.now() < endsAt
      }),
    ),
  )
  return { answered, seconds: (performance.now() - began) / 1000 }
}

async function batches(port: number, topic: string, batchRecords: number, connections: number, records: number) {
  const messages = Array.from({ length: batchRecords }, (_, index) => ({
    key: `user_${index}`,
    value: Buffer.from(JSON.stringify(Array.from({ length: 52 }, Math.random))).toString("base64"),
    headers: { trace_id: "abc" },
  }))
  const request = requestOf("POST", `/topics/${topic}/messages/batch`, JSON.stringify({ messages }))
  const began = performance.now()
  let answered = 0
  const goesOn = (): boolean => (answered += batchRecords) < records
  await Promise.all(Array.from({ length: connections }, () => lane(port, request, goesOn)))
  return { answered, seconds: (performance.now() - began) / 1000 }
}

async function polls(port: number, topic: string, batchRecords: number, records: number) {
  const ask = async (method: string, path: string, body: string | null = null) => {
    const url = `http://${host}:${port}/consumers/load-${process.pid}/${path}`
    const response = await fetch(url, { method, body, headers: { "content-type": "application/json" } })
    return response.ok ? response.text() : fail(`refused: ${await response.text()}`)
  }
  const { consumer_id: id } = JSON.parse(
    await ask("POST", "subscribe", JSON.stringify({ topics: [topic], hold: false })),
  )
  const began = performance.now()
  let answered = 0
  while (answered < records) {
    if (performance.now() - began > readersWaitMsMax) fail(`polls have returned ${answered} of ${records} records`)
    answered += JSON.parse(await ask("GET", `poll?max_records=${batchRecords}&timeout_ms=1000`)).messages.length
  }
  const seconds = (performance.now() - began) / 1000
  await ask("DELETE", id)
  return { answered, seconds }
}

/** Counts how often a text occurs in the received data, also where it is split between two chunks. */
function counter(text: string): (chunk: Buffer) => number {
  let tail = ""
  return (chunk) => {
    const all = tail + chunk.toString("latin1")
    const parts = all.split(text)
    tail = parts.at(-1)!.slice(-(text.length - 1))
    return parts.length - 1
  }
}

async function readers(port: number, topic: string, count: number, records: number) {
  const sockets: Socket[] = []
  let complete = 0
  let received = 0
  const all = Promise.withResolvers<void>()
  const openOne = async () => {
    const socket = connect({ port, host, noDelay: true })
    sockets.push(socket)
    const opened = counter("event: position")
    const counted = counter("event: record")
    let mine = 0
    const ready = Promise.withResolvers<void>()
    socket.on("error", ready.reject)
    socket.on("close", () => all.reject(new Error("the server closed a stream")))
    socket.on("data", (chunk: Buffer) => {
      if (opened(chunk) > 0) ready.resolve()
      const found = counted(chunk)
      mine += found
      received += found
      if (found > 0 && mine === records && ++complete === count) all.resolve()
      if (
        mine === 0 &&
        chunk.toString("latin1", 0, 12).startsWith("HTTP/1.1 ") &&
        !chunk.toString("latin1", 0, 12).endsWith(" 200")
      )
        ready.reject(new Error(`refused: ${chunk.toString("latin1", 0, 500)}`))
    })
    await once(socket, "connect")
    socket.write(`GET /topics/${topic}/stream HTTP/1.1\r\nHost: localhost\r\n\r\n`)
    await ready.promise
  }
  const opening = performance.now()
  for (let at = 0; at < count; at += opensAtOnce)
    await Promise.all(Array.from({ length: Math.min(opensAtOnce, count - at) }, openOne))
  const began = performance.now()
  const timer = setTimeout(
    () => all.reject(new Error(`${complete} of ${count} readers had all records, ${received} in all`)),
    readersWaitMsMax,
  )
  const request = requestOf("POST", `/topics/${topic}/messages`, `{"value":"${Buffer.alloc(100).toString("base64")}"}`)
  let sent = 0
  await lane(port, request, () => ++sent < records)
  await all.promise
  clearTimeout(timer)
  for (const socket of sockets) socket.removeAllListeners("close").destroy()
  return { answered: received, openSeconds: (began - opening) / 1000, seconds: (performance.now() - began) / 1000 }
}

const [load, port, place, ...numbers] = process.argv.slice(2) as [string, string, string, ...string[]]
const [a, b, c, d] = numbers.map(Number) as [number, number, number, number]
const loads: Readonly<Record<string, () => Promise<object>>> = {
  readers: () => readers(Number(port), place, a, b),
  batches: () => batches(Number(port), place, a, b, c),
  polls: () => polls(Number(port), place, a, b),
  get: () => requests(Number(port), requestOf("GET", place, ""), a, b),
  requests: () => requests(Number(port), requestOf("POST", place, recordsBody(a, b)), c, d),
}
const result = await loads[load]!()
process.stdout.write(`${JSON.stringify({ ...result, cpuSeconds: process.cpuUsage().user / 1e6 })}\n`)
process.exit(0)
