/** Finds all public names of a built commit or of this checkout. */
import { execFileSync } from "node:child_process"
import { existsSync, readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { freePort } from "../harness/free-port.js"
import type { Metric } from "../../src/core/observe/metrics.js"
import type { RegistryRoute } from "../../src/services/registry/call.js"
import { BrokerProcess } from "../harness/broker-process.js"
import { exportNames } from "./export-names.js"
import { Names } from "./names.js"
import { openapiNames } from "./openapi-names.js"
import { importFrom, modulePath } from "./releases.js"

/** Names that no single table declares. They are found in the text of the bundles. */
const patterns: Readonly<Record<string, RegExp>> = {
  "diagnostics channels": /(?<=")ottla:\w+:\w+(?=")/g,
  "environment variables": /\bOTTLA_[A-Z_]+/g,
  "http events": /(?<=(?:^|`|\\n)event: )\w+(?=$|\\n)/gm,
  "http problems": /(?<=slug: ?")[a-z-]+/g,
  "settings mirror": /(?<=")mirror\.[a-z\d.]+\w(?=")/g,
}

export async function publicNames(root: string): Promise<Names> {
  const program = fileURLToPath(new URL("./command-names.js", import.meta.url))
  const commands = execFileSync(process.execPath, [program], { cwd: root, encoding: "utf8" })
  const others = [bundleNames(root), await tableNames(root), ...(await servedNames(root)), await exportNames(root)]
  return Names.parse(commands + others.join(""))
}

function bundleNames(root: string): Names {
  const names = new Names()
  for (const file of readdirSync(join(root, "dist")).filter((name) => name.endsWith(".mjs"))) {
    const text = readFileSync(join(root, "dist", file), "utf8")
    for (const [owner, pattern] of Object.entries(patterns)) names.add(owner, text.match(pattern) ?? [])
  }
  return names
}

async function tableNames(root: string): Promise<Names> {
  /** An early release lacks some tables. */
  async function rowsOf<Row>(module: string, table: string): Promise<[string, Row][]> {
    const path = modulePath(root, module)
    if (!existsSync(join(root, path))) return []
    return Object.entries((await importFrom<Record<string, Record<string, Row>>>(root, path))[table]!)
  }
  const names = new Names()
  for (const [command, keys] of await rowsOf<string[]>("programs/cli/json-schema", "jsonKeys"))
    names.add(`json ${command}`, keys)
  for (const subject of ["schema", "subject", "settings"])
    for (const [, route] of await rowsOf<RegistryRoute>(`services/registry/${subject}-routes`, `${subject}Routes`)) {
      const [method, ...path] = route.name.split(" ")
      names.add(`registry ${method}`, path)
    }
  const metrics = [
    ...(await rowsOf<Metric>("core/observe/metrics", "metrics")),
    ...(await rowsOf<Metric>("streams/observe/prometheus", "streamsMetrics")),
  ]
  for (const [name, { kind, labels }] of metrics) names.add(`metric ${name}`, [`(${kind})`, ...labels])
  return names
}

/** Asks a running node and a running stream application. */
async function servedNames(root: string): Promise<Names[]> {
  const broker = await BrokerProcess.start({
    program: join(root, "dist/ottla.js"),
    settings: { "node.id": "1", "offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1" },
  })
  try {
    const { bootstrap, url } = broker
    return [await openapiNames("http", url), await settingNames(root, bootstrap), await streamsNames(root, bootstrap)]
  } finally {
    await broker.kill()
  }
}

async function settingNames(root: string, bootstrap: string): Promise<Names> {
  const { Client } = await importFrom<typeof import("ottla/client")>(root, "dist/client.mjs")
  await using client = new Client({ bootstrap })
  await client.admin().createTopics([{ name: "t" }])
  const resources = [
    { type: "broker", name: "1" },
    { type: "topic", name: "t" },
    { type: "group", name: "g" },
  ] as const
  const names = new Names()
  for (const result of await client.admin().describeConfigs(resources)) {
    if (result.error !== undefined) throw result.error
    // One line for each first letter keeps the lines short.
    for (const { name } of result.configs) names.add(`settings ${result.type} ${name[0]}`, [name])
  }
  return names
}

async function streamsNames(root: string, bootstrap: string): Promise<Names> {
  if (!existsSync(join(root, "dist/streams.mjs"))) return new Names()
  const { Streams, string, topic, topology } = await importFrom<typeof import("ottla/streams")>(
    root,
    "dist/streams.mjs",
  )
  const graph = topology()
  graph
    .stream(topic("t", { key: string, value: string }))
    .groupByKey()
    .count({ store: "counts" })
  const port = await freePort()
  await using app = new Streams(graph, { applicationId: "names", bootstrap, http: { port } })
  await app.start()
  return await openapiNames("streams-http", `http://127.0.0.1:${port}`)
}
