/** Measures the registry of a broker: loading, lookups by id and compatibility checks. */
import { once } from "node:events"
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { rmSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import type { Processes } from "../processes.js"
import { median } from "../../verify/harness/statistics.js"
import { host, ottla, type OttlaServer } from "../systems.js"

export const runs = 5
const schemas = 10_000
const versions = 100
const connections = 64
const lookupSeconds = 2
const worker = fileURLToPath(new URL("../http/load-worker.js", import.meta.url))

const names = (extra: string): string[] => [..."abcdefghi", extra]
/** Schemas with 10 fields. All are compatible with each other. */
const texts: Readonly<Record<string, (number: number) => string>> = {
  AVRO: (number) =>
    JSON.stringify({
      type: "record",
      name: "Order",
      fields: names(`f${number}`).map((name) => ({ name, type: "string", default: "" })),
    }),
  JSON: (number) =>
    JSON.stringify({
      type: "object",
      title: `Order ${number}`,
      properties: Object.fromEntries(names("j").map((name) => [name, { type: "string" }])),
    }),
  PROTOBUF: (number) =>
    `syntax = "proto3"; message Order { ${names(`f${number}`)
      .map((name, at) => `string ${name} = ${at + 1};`)
      .join(" ")} }`,
}

export function startBroker(root: string, work: string, isNew: boolean): Promise<OttlaServer> {
  const directory = join(work, "broker")
  if (isNew) rmSync(directory, { recursive: true, force: true })
  return ottla(root).start(directory)
}

async function ask(url: string, method = "GET", body?: object): Promise<Record<string, unknown>> {
  const headers = { "content-type": "application/json" }
  for (;;) {
    const response = await fetch(url, { method, headers, body: body === undefined ? null : JSON.stringify(body) })
    const text = await response.text()
    if (response.ok) return JSON.parse(text) as Record<string, unknown>
    // The broker is starting.
    if (response.status !== 503) throw new Error(`${method} ${url}: ${text}`)
  }
}

async function timed(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now()
  await work()
  return performance.now() - beganMs
}

async function fill(url: string): Promise<void> {
  for (const [schemaType, textOf] of Object.entries(texts)) {
    for (let number = 0; number < versions; number++)
      await ask(`${url}/subjects/${schemaType}/versions`, "POST", { schemaType, schema: textOf(number) })
    await ask(`${url}/config/${schemaType}`, "PUT", { compatibility: "FULL_TRANSITIVE" })
  }
  for (let number = 3 * versions; number < schemas; number++)
    await ask(`${url}/subjects/s${number}/versions`, "POST", { schema: texts.AVRO!(number) })
}

/** Of the second run. */
async function lookupRate(processes: Processes, port: number): Promise<number> {
  const args = [worker, "get", port, "/schemas/ids/5000", connections, lookupSeconds].map(String)
  await processes.run(process.execPath, args)
  const { answered, seconds } = JSON.parse(await processes.run(process.execPath, args))
  return answered / seconds
}

/** The rate of a server that only sends `body`. */
async function limitRate(processes: Processes, body: string): Promise<number> {
  const server = createServer((_, response) => response.end(body)).listen(0, host)
  await once(server, "listening")
  return lookupRate(processes, (server.address() as AddressInfo).port).finally(() => server.close())
}

export async function serverTable(processes: Processes, root: string, work: string): Promise<string> {
  const figures = new Map<string, number[]>()
  const add = (name: string, value: number) => figures.set(name, [...(figures.get(name) ?? []), value])
  const first = await startBroker(root, work, true)
  await fill(first.url).finally(() => first.stop())
  for (let run = 0; run < runs; run++) {
    const { url, httpPort, stop } = await startBroker(root, work, false)
    try {
      await ask(`${url}/readyz`)
      add("load", await timed(() => ask(`${url}/schemas/ids/${schemas}`)))
      for (const [schemaType, textOf] of Object.entries(texts))
        for (const kind of ["first", "later"]) {
          const check = async () => {
            const request = { schemaType, schema: textOf(versions) }
            const answer = await ask(`${url}/compatibility/subjects/${schemaType}/versions`, "POST", request)
            if (answer.is_compatible !== true) throw new Error("the check has ended before the last version")
          }
          add(`${schemaType} ${kind}`, await timed(check))
        }
      add("lookups", await lookupRate(processes, httpPort))
      add("limit", await limitRate(processes, JSON.stringify(await ask(`${url}/schemas/ids/5000`))))
    } finally {
      await stop()
    }
  }
  const of = (name: string): number => median(figures.get(name)!)!
  const row = (title: string, value: number, unit: string): string =>
    `| ${title} | ${Math.round(value).toLocaleString("en")} ${unit} |`
  const check = `check against ${versions} versions with 10 fields, FULL_TRANSITIVE`
  return [
    "| work | measured |",
    "|---|---:|",
    row(`first request after a start, which loads ${schemas.toLocaleString("en")} schemas`, of("load"), "ms"),
    row(`lookups by id, ${connections} connections`, of("lookups"), "requests/s"),
    row("the same response from `node:http` alone", of("limit"), "requests/s"),
    ...Object.keys(texts).flatMap((type) => [
      row(`${type}: ${check}, first after a start`, of(`${type} first`), "ms"),
      row(`${type}: the same again`, of(`${type} later`), "ms"),
    ]),
  ].join("\n")
}
