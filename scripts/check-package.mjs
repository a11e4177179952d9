// Tests the npm package: packs and unpacks it, and compiles and runs a TypeScript program for each of its entries.
import { execFileSync, spawnSync } from "node:child_process"
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { buildSync } from "esbuild"
import { brokenLinks } from "./links.mjs"
import { checkSizes } from "./package-sizes.mjs"
import { root } from "./prepare.mjs"

/** A program for each entry; it must compile against the shipped types with libraries checked, and run. */
const programs = {
  client: `
import { Client, json, string, topic, type RecordMetadata } from "ottla/client"
interface Order { id: number }
const orders = topic("orders", { key: string, value: json<Order>() })
export async function use(): Promise<RecordMetadata> {
  await using client = new Client({ bootstrap: "127.0.0.1:9092" })
  const stored = await orders.send(client.producer(), { key: "k", value: { id: 1 } })
  for await (const { value } of orders.read(client.consumer({ topics: ["orders"], from: "earliest" })))
    if (value?.id === 1) break
  return stored
}
const client = new Client()
await client.close()
`,
}

programs["compat/kafkajs"] = `
import { CompressionTypes, Kafka, logLevel, type EachMessagePayload, type Message } from "ottla/compat/kafkajs"
const kafka = new Kafka({ clientId: "my-app", brokers: ["localhost:9092"], logLevel: logLevel.NOTHING })
export async function use(messages: Message[]): Promise<void> {
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({ topic: "t", compression: CompressionTypes.GZIP, messages })
  const consumer = kafka.consumer({ groupId: "g" })
  await consumer.subscribe({ topics: ["t", /^u/], fromBeginning: true })
  await consumer.run({ eachMessage: async ({ topic, message }: EachMessagePayload) => console.log(topic, message.value?.toString()) })
}
`

programs.postgres = `
import assert from "node:assert/strict"
import { Client } from "ottla/client"
import { postgres, tablesSql } from "ottla/postgres"
await using client = new Client()
const store = postgres<{ name: string }>(client, { transaction: (work) => work({ name: "tx" }), rows: async () => [] })
await assert.rejects(store.transaction((tx) => store.outbox(tx).send({ topic: "a b", value: tx.name })), /not a valid name/)
assert.match(tablesSql, /CREATE TABLE ottla_outbox/)
export const run = (): Promise<void> =>
  client.queue({ group: "g", topics: ["t"] }).run(store.once((job, tx, { later }) => job.topic === tx.name && later("1s")))
`

programs.streams = `
import assert from "node:assert/strict"
import { topic } from "ottla/client"
import { long, string, Streams, testTopology, topology, tumbling } from "ottla/streams"
const visits = topic("visits", { key: string, value: string })
const app = topology()
const counts = app.stream(visits).groupBy((page) => page).windowedBy(tumbling("1m", { grace: 0 })).count({ value: long })
const driver = testTopology(app)
await driver.send(visits, [{ value: "/" }, { value: "/" }])
const count: number | undefined = driver.store(counts).get({ key: "/", start: 0, end: 60_000 })
assert.equal(count, 2)
export function joins(): void {
  const [stream, table, global] = [app.stream(visits), app.table(visits), app.globalTable(visits)]
  const both = (left: string | null, right: string | null) => \`\${left}\${right}\`
  table.join(table, both).leftJoin(table, both, { on: (value) => value }).outerJoin(table, both)
  stream.join(stream, both, { within: 1, grace: 0 }).leftJoin(table, both, { row: "current" }).join(global, both).outerJoin(stream, both, { within: 1, grace: 0 })
  stream.groupByKey().cogroup(() => 0, (sum) => sum + 1).cogroup(stream.groupByKey(), (sum) => sum + 1).aggregate()
  // @ts-expect-error: a join of streams needs a window.
  stream.join(stream, both)
  // @ts-expect-error: the keys have different types.
  stream.join(app.table(topic("ids", { key: long, value: string })), both)
}
export const run = (): Promise<void> => new Streams(app, { group: "visits" }).run()
`

programs.testing = `
import assert from "node:assert/strict"
import { createBroker, simulate, type Broker, type SimulatedWorld } from "ottla/testing"
async function placesOne(broker: Broker): Promise<void> {
  await broker.client().producer().send({ topic: "orders", value: "one" })
  assert.deepEqual((await broker.records("orders")).map(({ value }) => String(value)), ["one"])
}
await using broker = await createBroker({ topics: { orders: { partitions: 3 } }, clock: "manual" })
broker.faults.on({ api: "Produce", nth: 1 }, { error: "NOT_LEADER_OR_FOLLOWER" })
const placed = placesOne(broker)
await broker.clock.advance("1 min")
await placed
const { seeds } = await simulate({ seed: 7, topics: { orders: 1 } }, (world: SimulatedWorld) => placesOne(world.broker))
assert.equal(seeds, 1)
`

/** The code of each schema language is loaded on first use. It needs the variable `registry`. */
const withSchemas = `
  for (const [subject, given] of Object.entries({
    avro: { avro: { type: "record", name: "A", fields: [{ name: "a", type: "string" }] } },
    json: { json: { properties: { a: { type: "string", pattern: "^t" } } } },
    protobuf: { protobuf: 'syntax = "proto3"; message A { string a = 1; }' },
  })) {
    // avsc requires modules of Node, which a bundle of ES modules cannot do.
    if (subject === "avro" && process.argv[1]?.endsWith(".mjs")) continue
    const codec = schema({ registry, subject, ...given })
    const text = JSON.stringify(await codec.decode(Buffer.from(await codec.encode({ a: "tea" }))))
    if (text !== '{"a":"tea"}') throw new Error(subject + " returns " + text)
  }`

/** CommonJS, which requires what the others import. */
const required = `
import { Client, ConfigError, schema } from "ottla/client"
import { Kafka } from "ottla/compat/kafkajs"
import { createBroker, type Broker } from "ottla/testing"
async function main(): Promise<void> {
  const broker: Broker = await createBroker({ http: true, topics: { t: 1 } })
  const registry = broker.httpUrl${withSchemas}
  const stored = await broker.client().producer().send({ topic: "t", value: "v" })
  if (stored.offset !== 0n || typeof Kafka !== "function") throw new ConfigError("it does not work")
  await Promise.all([new Client().close(), broker.close()])
}
void main()
`

/** Programs in one file each, as a bundler makes them, with nothing beside them. The first one runs the second. */
const bundled = {
  broker: `
import assert from "node:assert/strict"
import { execFileSync, spawn } from "node:child_process"
import { createBroker } from "ottla/testing"
async function main() {
  const broker = await createBroker({ port: 0, http: true, topics: { t: 1 } })
  const client = spawn(process.execPath, [process.argv[2], broker.bootstrap, broker.httpUrl], { stdio: "inherit" })
  assert.equal(await new Promise((resolve) => client.on("exit", resolve)), 0)
  assert.equal(String((await broker.records("t"))[2].value), "last")
  await broker.close()
}
void main()
`,
  client: `
import assert from "node:assert/strict"
import { Client, schema } from "ottla/client"
async function main() {
  const registry = process.argv[3]${withSchemas}
  const client = new Client({ bootstrap: process.argv[2] })
  // More bytes than are decompressed in one step.
  const large = Buffer.alloc(17 << 20, "text ")
  for (const compression of ["zstd", "gzip"]) await client.producer({ compression, maxRequestBytes: 32 << 20 }).send({ topic: "t", value: large })
  await client.producer({ compression: "zstd" }).send({ topic: "t", value: "last" })
  for (const compression of ["lz4", "snappy"]) await client.producer({ compression }).send({ topic: "t", value: "text ".repeat(99) })
  const read = []
  for await (const { value } of client.consumer({ topics: ["t"], from: "earliest" }).records()) if (read.push(value) === 3) break
  assert.ok(large.equals(read[0]) && large.equals(read[1]) && String(read[2]) === "last")
  await client.close()
}
void main()
`,
}

function checkBundles() {
  const alone = mkdtempSync(join(tmpdir(), "ottla-bundles-"))
  try {
    for (const [format, extension] of [
      ["cjs", "cjs"],
      ["esm", "mjs"],
    ]) {
      const fileOf = (name) => join(alone, `${name}.${extension}`)
      for (const [name, contents] of Object.entries(bundled))
        buildSync({
          stdin: { contents, resolveDir: folder },
          bundle: true,
          platform: "node",
          format,
          outfile: fileOf(name),
          logLevel: "warning",
        })
      run(process.execPath, [fileOf("broker"), fileOf("client")], alone)
    }
  } finally {
    rmSync(alone, { recursive: true, force: true })
  }
}

/** The packages that may be copied into the package. None of them reads input from the network or handles keys. */
const builtInPackages = ["@stricli/core", "preact", "uplot"]

function checkBuiltIn(dependencies) {
  const { components } = JSON.parse(readFileSync(join(folder, "package/dist/ottla.cdx.json"), "utf8"))
  const copied = components.filter(({ purl }) => purl.startsWith("pkg:npm/")).map(({ name }) => name)
  if (copied.join() !== builtInPackages.join()) problems.push(`${copied} are built in, and not ${builtInPackages}`)
  for (const [name, range] of Object.entries(dependencies))
    if (!/^[~^]/.test(range)) problems.push(`${name} has no range, so users cannot take its fixes`)
}

/** Node prints the line at which an uncaught error was thrown. */
function checkReadable() {
  for (const load of ['import("ottla/testing")', 'Promise.resolve(require("./package/dist/testing.cjs"))']) {
    const program = `${load}.then(({ createBroker }) => createBroker({ listen: true }))`
    const { stderr } = spawnSync(process.execPath, ["-e", program], { cwd: folder, encoding: "utf8" })
    if (!/^ +.*new ConfigError\(/.test(stderr.split("\n")[1]))
      problems.push(`an error shows no source line:\n${stderr}`)
  }
}

const run = (command, args, cwd) =>
  execFileSync(command, args, { cwd, encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] })
const problems = []
const folder = mkdtempSync(join(tmpdir(), "ottla-package-"))
try {
  const [{ filename, files, size, unpackedSize }] = JSON.parse(
    run("npm", ["pack", "--json", "--loglevel=error", "--pack-destination", folder], root),
  )
  const { name, version, dependencies, exports } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"))
  run("tar", ["xzf", join(folder, filename)], folder)
  const modules = join(folder, "node_modules")
  mkdirSync(modules)
  symlinkSync(join(folder, "package"), join(modules, name))
  // Only the dependencies that the package declares, and Node's types.
  for (const needed of [...Object.keys(dependencies), "@types/node", "undici-types"]) {
    mkdirSync(join(modules, needed, ".."), { recursive: true })
    symlinkSync(join(root, "node_modules", needed), join(modules, needed))
  }
  writeFileSync(join(folder, "package.json"), '{ "type": "module" }\n')
  const compilerOptions = {
    target: "ES2022",
    lib: ["ES2023"],
    // It has stricter rules than NodeNext for modules that CommonJS requires.
    module: "Node16",
    strict: true,
    skipLibCheck: false,
    exactOptionalPropertyTypes: true,
    // The default since TypeScript 6.
    types: [],
  }
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions, include: ["*.ts", "*.cts"] }))
  writeFileSync(join(folder, "required.cts"), required)
  for (const [entry, targets] of Object.entries(exports).filter(([entry]) => !/^\.(\/package\.json)?$/.test(entry))) {
    for (const path of Object.values(targets))
      if (!existsSync(join(folder, "package", path))) problems.push(`${entry}: ${path} is not in the package`)
    const program = programs[entry.slice(2)]
    if (program === undefined) problems.push(`${entry}: no program in scripts/check-package.mjs uses it`)
    else writeFileSync(join(folder, `${entry.slice(2).replaceAll("/", "-")}.ts`), program)
  }
  for (const { path } of files)
    if (
      /\.test\.|testing\/|node_modules/.test(path) &&
      !/^(dist\/types\/programs\/testing\/|examples\/(shop\/src\/)?[^/]+$)/.test(path)
    )
      problems.push(`${path} does not belong in the package`)
  const pages = files.map(({ path }) => path).filter((path) => path.endsWith(".md"))
  // The package has no screenshots, because of their size.
  problems.push(...brokenLinks(join(folder, "package"), pages).filter((line) => !/\.png leads/.test(line)))
  problems.push(...checkSizes(folder))
  checkBuiltIn(dependencies)
  checkReadable()
  if (problems.length === 0) {
    run(process.execPath, [join(root, "node_modules/typescript/bin/tsc"), "-p", folder], root)
    for (const entry of Object.keys(programs)) run(process.execPath, [`${entry.replaceAll("/", "-")}.js`], folder)
    run(process.execPath, ["required.cjs"], folder)
    // The default for `module: commonjs`. It ignores "exports" of package.json.
    const older = { ...compilerOptions, module: "CommonJS", moduleResolution: "node10", noEmit: true }
    mkdirSync(join(folder, "older"))
    writeFileSync(join(folder, "older", "required.ts"), required)
    writeFileSync(join(folder, "older", "tsconfig.json"), JSON.stringify({ compilerOptions: older }))
    run(process.execPath, [join(root, "node_modules/typescript/bin/tsc"), "-p", join(folder, "older")], root)
    // As Jest loads it: Jest cannot require ES modules.
    const jest = readFileSync(join(folder, "required.cjs"), "utf8")
    writeFileSync(join(folder, "jest.cjs"), jest.replace(/"ottla\/(?:compat\/)?(\w+)"/g, '"./package/dist/$1.cjs"'))
    run(process.execPath, ["jest.cjs"], folder)
    const output = run(process.execPath, [join(modules, name, "dist", "ottla.js"), "--version"], folder)
    checkBundles()
    if (!output.includes(version)) problems.push(`ottla --version says ${output.trim()}, not ${version}`)
  }
  process.stdout.write(
    `package: ${files.length} files, ${Math.round(size / 1024)} KiB packed, ${Math.round(unpackedSize / 1024)} KiB unpacked, links of ${pages.length} pages checked\n`,
  )
} catch (error) {
  problems.push(`${error.message}\n${error.stdout ?? ""}`)
} finally {
  rmSync(folder, { recursive: true, force: true })
}
for (const problem of problems) process.stderr.write(`package: ${problem}\n`)
process.exit(problems.length === 0 ? 0 : 1)
