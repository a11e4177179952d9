/**
 * Tests the schema registry of a broker with the serializers of other clients: each writes a record in each format,
 * all read it, and each is refused a schema that breaks readers.
 *
 * All clients use the same subjects, so the registry also compares the forms in which they send the same schema. The
 * check hands the records from one program to the next; other checks test how clients produce and fetch.
 */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Check } from "../check.js"
import { expect, expectEqual, runOk, temporaryDirectory } from "../work.js"
import { RegistryHttp } from "./http.js"
import { type Library, libraries, npmFolder, type Program } from "./libraries.js"
import { brokerWithRegistry } from "./processes.js"
import { customers, extensions, type Format, formats, orders } from "./schemas.js"

type Client = Library & Program

interface Written {
  readonly writer: Client
  readonly format: Format
  readonly hex: string
}

const topicOf = (format: Format): string => `orders-${format}`
const orderOf = ({ name }: Library) => ({ id: 1000 + name.length, tags: ["größe", "✓"], customer: { name } })

async function schemaFolder(id: "number" | "text"): Promise<string> {
  const cwd = temporaryDirectory("schemas")
  for (const format of formats) {
    writeFileSync(join(cwd, `customer.${extensions[format]}`), customers[format])
    writeFileSync(join(cwd, `order.${extensions[format]}`), orders(id)[format])
  }
  const buf = join(await npmFolder(), "node_modules/.bin/buf")
  await runOk(buf, ["build", "--as-file-descriptor-set", "--exclude-source-info", "-o", "order.binpb"], { cwd })
  return cwd
}

/** Returns the line that the program has printed for each command. */
async function ask({ name, command, args, cwd = "." }: Client, commands: readonly string[][]): Promise<string[]> {
  const input = commands.map((words) => `${words.join("\t")}\n`).join("")
  const lines = (await runOk(command, args, { input, cwd, timeoutMs: 120_000 })).trimEnd().split("\n")
  expectEqual(lines.length, commands.length, `lines from ${name}`)
  return lines
}

function resultOf(line: string, what: string): string {
  expect(line.startsWith("ok\t"), `${what}: ${line}`)
  return line.slice("ok\t".length)
}

const writeCommands = (client: Client, folder: string, order: object): string[][] =>
  client.formats.map((format) => ["write", format, topicOf(format), folder, JSON.stringify(order)])

async function write(writer: Client, folder: string): Promise<Written[]> {
  const lines = await ask(writer, writeCommands(writer, folder, orderOf(writer)))
  return writer.formats.map((format, i) => ({
    writer,
    format,
    hex: resultOf(lines[i]!, `${writer.name} writes ${format}`),
  }))
}

const canRead = (reader: Client, { writer, format }: Written): boolean =>
  reader.formats.includes(format) && (format !== "protobuf" || reader.hasOwnProtobuf === writer.hasOwnProtobuf)

async function read(reader: Client, folder: string, records: readonly Written[]): Promise<void> {
  const commands = records.map(({ format, hex }) => ["read", format, topicOf(format), folder, hex])
  for (const [i, line] of (await ask(reader, commands)).entries()) {
    const { writer, format } = records[i]!
    const what = `${reader.name} reads ${format} of ${writer.name}`
    const { id, tags, customer } = JSON.parse(resultOf(line, what))
    expectEqual({ id, tags, customer: { name: customer?.name } }, orderOf(writer), what)
  }
}

async function expectRefusals(client: Client, folder: string): Promise<void> {
  const lines = await ask(client, writeCommands(client, folder, { ...orderOf(client), id: "text" }))
  for (const [i, line] of lines.entries())
    expect(
      client.refusal.test(line.replace("error\t", "")),
      `${client.name} breaks ${client.formats[i]}: expected ${client.refusal}, got ${line}`,
    )
}

export const registryClients: Check = {
  name: "registry-clients",
  about: "serializers for Python, JavaScript, Go and Java",
  needsBroker: false,
  async run(context) {
    const [first, breaking] = [await schemaFolder("number"), await schemaFolder("text")]
    await using broker = await brokerWithRegistry(context)
    const clients: Client[] = []
    for (const library of libraries) clients.push({ ...library, ...(await library.prepare(broker.url)) })
    const registry = new RegistryHttp(broker.url)
    // The Go client cannot parse the text that Confluent's rules give a map from a descriptor, unless it is normalised.
    await registry.ok("PUT", `/config/${topicOf("protobuf")}-value`, { normalize: true })
    const written: Written[] = []
    for (const client of clients) written.push(...(await write(client, first)))
    let reads = 0
    for (const client of clients) {
      const readable = written.filter((record) => canRead(client, record))
      await read(client, first, readable)
      await expectRefusals(client, breaking)
      reads += readable.length
    }
    // Protobuf gets several versions, as in Confluent's registry: a descriptor has `json_name`, and the text has not.
    for (const format of ["avro", "json"] as const)
      for (const subject of [`customer.${extensions[format]}`, `${topicOf(format)}-value`])
        expectEqual(await registry.ok("GET", `/subjects/${subject}/versions`), [1], `versions of ${subject}`)
    const counts = `wrote ${written.length} records, read ${reads}, and were refused ${written.length} changes`
    return `${clients.length} clients ${counts}`
  },
}
