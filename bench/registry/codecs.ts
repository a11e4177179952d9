/** Measures `schema()` beside the registry clients of npm, and beside the libraries without a registry. */
import { existsSync, writeFileSync } from "node:fs"
import { createRequire } from "node:module"
import { join } from "node:path"
import { Ajv } from "ajv"
import avsc from "avsc"
import protobuf from "protobufjs"
import { schema } from "../../src/client/index.js"
import type { Processes } from "../processes.js"
import { median } from "../../verify/harness/statistics.js"
import { runs } from "./server.js"

const clients = { "@confluentinc/schemaregistry": "1.10.1", "@kafkajs/confluent-schema-registry": "4.1.0" }
const runMs = 500

const order = {
  ...{ id: "a81bc81b-dead-4e5d-abff-90865d1e13b1", customer: "customer-1042", sku: "TEA-500", currency: "EUR" },
  ...{ city: "Lisbon", quantity: 3, warehouse: 17, price: 12.5, weight: 0.5, paid: true },
}
const kinds = Object.entries(order).map(([name, value]) => {
  const kind = typeof value === "number" ? (Number.isInteger(value) ? "int" : "double") : typeof value
  return { name, kind }
})
const avro = { type: "record", name: "Order", fields: kinds.map(({ name, kind }) => ({ name, type: kind })) }
const jsonTypes: Record<string, string> = { int: "integer", double: "number" }
const json = {
  type: "object",
  properties: Object.fromEntries(kinds.map(({ name, kind }) => [name, { type: jsonTypes[kind] ?? kind }])),
  required: Object.keys(order),
}
const protoTypes: Record<string, string> = { int: "int32", boolean: "bool" }
const proto = `syntax = "proto3"; package shop; message Order { ${kinds.map(({ name, kind }, at) => `${protoTypes[kind] ?? kind} ${name} = ${at + 1};`).join(" ")} }`
const texts = { AVRO: JSON.stringify(avro), JSON: JSON.stringify(json), PROTOBUF: proto }
type Type = keyof typeof texts

/** Encodes the record and returns it decoded. */
type Trip = () => unknown

function libraryAlone(type: Type): Trip {
  if (type === "AVRO") {
    const codec = avsc.Type.forSchema(JSON.parse(texts.AVRO))
    return () => codec.fromBuffer(codec.toBuffer(order))
  }
  if (type === "JSON") {
    const isValid = new Ajv().compile(json)
    return () => {
      const value: unknown = isValid(order) && JSON.parse(Buffer.from(JSON.stringify(order)).toString())
      return isValid(value) && value
    }
  }
  const message = protobuf.parse(proto).root.lookupType("shop.Order")
  return () =>
    message.verify(order) ?? message.toObject(message.decode(message.encode(order).finish()), { defaults: true })
}

async function trips(type: Type, url: string, load: NodeJS.Require): Promise<Trip[]> {
  const literal = { [type.toLowerCase()]: texts[type] }
  const own = schema<typeof order>({ registry: url, subject: `ottla-${type}`, ...literal })
  await own.decode((await own.encode(order)) as Buffer)

  const { SchemaRegistry } = load("@kafkajs/confluent-schema-registry")
  const kafkajs = new SchemaRegistry({ host: url })
  const { id } = await kafkajs.register({ type, schema: texts[type] }, { subject: `${type}-value` })

  const library = load("@confluentinc/schemaregistry")
  const client = new library.SchemaRegistryClient({ baseURLs: [url] })
  const name = { AVRO: "Avro", JSON: "Json", PROTOBUF: "Protobuf" }[type]
  const checks = type === "JSON" && { validate: true }
  const reader = new library[`${name}Deserializer`](client, library.SerdeType.VALUE, { ...checks })
  const writer = new library[`${name}Serializer`](client, library.SerdeType.VALUE, {
    useLatestVersion: true,
    ...checks,
  })
  let value: object = order
  if (type === "PROTOBUF") {
    // This client writes only messages of a type that it knows.
    const { createFileRegistry, create, fromBinary } = load("@bufbuild/protobuf")
    const { schema: bytes } = (await (await fetch(`${url}/schemas/ids/${id}?format=serialized`)).json()) as {
      schema: string
    }
    const file = fromBinary(load("@bufbuild/protobuf/wkt").FileDescriptorProtoSchema, Buffer.from(bytes, "base64"))
    const message = createFileRegistry(file, () => undefined).getMessage("shop.Order")
    writer.registry.add(message)
    value = create(message, order)
  }
  return [
    () => own.decode(own.encode(order) as Buffer),
    libraryAlone(type),
    async () => reader.deserialize(type, await writer.serialize(type, value)),
    async () => kafkajs.decode(await kafkajs.encode(id, order)),
  ]
}

async function rateOf(trip: Trip): Promise<number> {
  if (((await trip()) as typeof order).city !== order.city) throw new Error("a client returns another record")
  const beganMs = performance.now()
  let count = 0
  for (; performance.now() - beganMs < runMs; count += 100)
    for (let each = 0; each < 100; each++) {
      const result = trip()
      if (result instanceof Promise) await result
    }
  return count / ((performance.now() - beganMs) / 1000)
}

export async function codecTable(processes: Processes, work: string, url: string): Promise<string> {
  if (!existsSync(join(work, "package-lock.json"))) {
    writeFileSync(join(work, "package.json"), JSON.stringify({ dependencies: clients }))
    await processes.run("npm", ["install", "--prefix", work, "--ignore-scripts", "--no-audit", "--no-fund"])
  }
  const load = createRequire(join(work, "package.json"))
  const names = Object.entries(clients).map(([name, version]) => `${name} ${version}`)
  const lines = [
    `| records/s | Ottla | library alone | ${names.join(" | ")} | to the library | to the faster client |`,
    "|---|---:|---:|---:|---:|---|---|",
  ]
  for (const type of Object.keys(texts) as Type[]) {
    const all = await trips(type, url, load)
    const found = all.map((): number[] => [])
    // The first run is the warm-up.
    for (let run = 0; run <= runs; run++) for (const [at, trip] of all.entries()) found[at]!.push(await rateOf(trip))
    const rates = found.map((each) => median(each.slice(1))!)
    const [own, library, ...others] = rates as [number, number, ...number[]]
    const ratios = [library, Math.max(...others)].map((other) => (own / other).toFixed(2))
    const cells = rates.map((rate) => Math.round(rate).toLocaleString("en"))
    lines.push(`| ${[type, ...cells, ...ratios].join(" | ")} |`)
  }
  return lines.join("\n")
}
