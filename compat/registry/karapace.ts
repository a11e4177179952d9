/**
 * Hands the topic `_schemas` from Karapace to Ottla's registry and back. Each must give the answers of the other one,
 * and continue with unused ids.
 *
 * Karapace is not in PyPI. `OTTLA_COMPAT_KARAPACE` names a Python interpreter for which it is installed.
 */
import { Client } from "../../src/client/index.js"
import type { Check } from "../check.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { expect, expectEqual, freePort, Skip, start, temporaryDirectory } from "../work.js"
import { RegistryHttp } from "./http.js"
import { brokerWithRegistry } from "./processes.js"
import { customers, type Format, formats, orders, referenceNames, schemaTypes } from "./schemas.js"

const otherLeader = 50004

/** Runs `body` while Karapace is the writer of the topic. */
async function withKarapace<T>(
  python: string,
  bootstrap: string,
  body: (karapace: RegistryHttp) => Promise<T>,
): Promise<T> {
  const port = await freePort()
  const env = {
    ...process.env,
    KARAPACE_KARAPACE_REGISTRY: "true",
    KARAPACE_BOOTSTRAP_URI: bootstrap,
    KARAPACE_HOST: "127.0.0.1",
    KARAPACE_ADVERTISED_HOSTNAME: "127.0.0.1",
    KARAPACE_PORT: `${port}`,
    KARAPACE_LOG_LEVEL: "WARNING",
    KARAPACE_WAITING_TIME_BEFORE_ACTING_AS_MASTER_MS: "500",
    // Karapace stops at a record that it does not understand, and does not skip it.
    KARAPACE_KAFKA_SCHEMA_READER_STRICT_MODE: "true",
  }
  const cwd = temporaryDirectory("karapace")
  const tool = new RunningTool("Karapace", start(python, ["-m", "karapace"], { env, cwd }))
  const karapace = new RegistryHttp(`http://127.0.0.1:${port}`)
  const isWriter = () =>
    karapace.ok<{ master_available: boolean }>("GET", "/master_available").then(
      (answer) => answer.master_available,
      () => false,
    )
  await using client = new Client({ bootstrap })
  const hasLeft = async () => (await client.admin().listGroups()).every(({ state }) => /^(empty|dead)$/i.test(state))
  try {
    await tool.until("it is the writer", isWriter, 90_000)
    const result = await body(karapace)
    await tool.stop()
    // Karapace stays in its group until its session expires.
    await tool.until("its group is empty", hasLeft)
    return result
  } finally {
    await tool.kill()
  }
}

const fixed = (name: string, size: number) => ({ schema: JSON.stringify({ type: "fixed", name, size }) })

/** Karapace has no references in JSON Schema, so that order refers to itself. */
function orderSchema(prefix: string, format: Format, id: "number" | "text"): object {
  const [schemaType, schema, name] = [schemaTypes[format], orders(id)[format], referenceNames[format]]
  if (format === "json") return { schemaType, schema: schema.replace(name, "#") }
  return { schemaType, schema, references: [{ name, subject: `${prefix}-customer-${format}`, version: 1 }] }
}

/** Stores every kind of record in subjects that begin with `prefix`. Returns ids that only these subjects have. */
async function fill(registry: RegistryHttp, prefix: string): Promise<number[]> {
  for (const format of formats) {
    const [customer, order] = [`${prefix}-customer-${format}`, `${prefix}-order-${format}`]
    await registry.register(customer, { schemaType: schemaTypes[format], schema: customers[format] })
    await registry.ok("PUT", `/config/${order}`, { compatibility: "NONE" })
    for (const id of ["number", "text"] as const) await registry.register(order, orderSchema(prefix, format, id))
    await registry.ok("PUT", `/config/${order}`, { compatibility: "FULL" })
  }
  await registry.ok("PUT", "/config", { compatibility: "NONE" })
  const ids: number[] = []
  for (const name of ["versions", "soft", "permanent"])
    for (const size of [1, 2, 3]) ids.push(await registry.register(`${prefix}-${name}`, fixed(prefix + name, size)))
  for (const path of ["versions/versions/1", "versions/versions/2", "versions/versions/2?permanent=true"])
    await registry.ok("DELETE", `/subjects/${prefix}-${path}`)
  // This deletes the highest id, which must not be given again.
  for (const path of ["soft", "permanent", "permanent?permanent=true"])
    await registry.ok("DELETE", `/subjects/${prefix}-${path}`)
  return ids
}

interface Version {
  readonly id: number
  readonly schemaType?: string
  readonly schema: string
  readonly references?: readonly { name: string; subject: string; version: number }[]
}

/** The registries print a stored text differently: Karapace sorts the keys of JSON, and has its own blank lines. */
function comparable({ schemaType = "AVRO", schema, references = [] }: Version): unknown {
  const sorted = (_: string, value: unknown) =>
    value?.constructor === Object ? Object.fromEntries(Object.entries(value).sort()) : value
  const text = schemaType === "PROTOBUF" ? schema.replace(/\s+/g, " ") : JSON.parse(schema, sorted)
  return [schemaType, text, references.map(({ name, subject, version }) => [name, subject, version])]
}

/** Returns the answers to all reads, by their paths. An error is represented by its code. */
async function answersOf(registry: RegistryHttp): Promise<Map<string, unknown>> {
  const answers = new Map<string, unknown>()
  async function get<T>(path: string, essence: (body: T) => unknown = (body) => body): Promise<T | undefined> {
    const { status, body } = await registry.send("GET", path)
    expect(status === 200 || status === 404, `GET ${registry.url}${path}: ${status} ${JSON.stringify(body)}`)
    answers.set(path, status === 200 ? essence(body as T) : (body as { error_code: number }).error_code)
    return status === 200 ? (body as T) : undefined
  }
  const sorted = (items: unknown[]) => items.toSorted()
  const level = (config: { compatibilityLevel: string }) => config.compatibilityLevel
  await get("/config", level)
  await get("/subjects", sorted)
  for (const subject of (await get<string[]>("/subjects?deleted=true", sorted))!) {
    await get(`/config/${subject}?defaultToGlobal=true`, level)
    const live = await get<number[]>(`/subjects/${subject}/versions`)
    for (const version of (await get<number[]>(`/subjects/${subject}/versions?deleted=true`))!) {
      const path = `/subjects/${subject}/versions/${version}`
      const found = await get<Version>(`${path}?deleted=true`, (body) => [body.id, comparable(body)])
      await get(`/schemas/ids/${found!.id}`, comparable)
      if (live?.includes(version)) await get(`${path}/referencedby`, sorted)
    }
  }
  return answers
}

async function expectAnswers(
  registry: RegistryHttp,
  expected: ReadonlyMap<string, unknown>,
  who: string,
): Promise<void> {
  const actual = await answersOf(registry)
  for (const [path, answer] of expected) expectEqual(actual.get(path), answer, `${who}: GET ${path}`)
}

/** A producer that sends its schema again must get the id that Karapace has given to it. */
async function expectKnown(registry: RegistryHttp, prefix: string): Promise<void> {
  for (const format of formats) {
    const subject = `${prefix}-order-${format}`
    const { id } = await registry.ok<Version>("GET", `/subjects/${subject}/versions/2`)
    // Karapace stores a JSON Schema with sorted keys. By Confluent's rules that is another one, unless normalised.
    const path = `/subjects/${subject}/versions?normalize=${format === "json"}`
    const again = await registry.ok<Version>("POST", path, orderSchema(prefix, format, "text"))
    expectEqual(again.id, id, `the id of ${subject} when it is registered again`)
  }
}

function expectUnused(ids: readonly number[], used: readonly number[], who: string): void {
  expect(Math.min(...ids) > Math.max(...used), `${who} gave the ids ${ids} after ${used}`)
}

export const registryKarapace: Check = {
  name: "registry-karapace",
  about: "Karapace on the same topic",
  needsBroker: false,
  async run(context) {
    const python = process.env.OTTLA_COMPAT_KARAPACE
    if (!python) throw new Skip("OTTLA_COMPAT_KARAPACE does not name a Python interpreter with Karapace")
    await using broker = await brokerWithRegistry(context)
    const ottla = new RegistryHttp(broker.url)

    const first = await withKarapace(python, broker.bootstrap, async (karapace) => {
      const ids = await fill(karapace, "karapace")
      await karapace.ok("PUT", "/config", { compatibility: "FORWARD" })
      const answers = await answersOf(karapace)
      await expectAnswers(ottla, answers, "Ottla beside Karapace")
      const { body } = await ottla.send("POST", "/subjects/refused/versions", fixed("refused", 1))
      expectEqual((body as { error_code?: number }).error_code, otherLeader, "Ottla's error while Karapace runs")
      return { ids, answers }
    })

    await expectKnown(ottla, "karapace")
    await expectAnswers(ottla, first.answers, "Ottla after Karapace")
    for (const path of ["order-json/versions/1", "soft?permanent=true", "versions/versions/1?permanent=true"])
      await ottla.ok("DELETE", `/subjects/karapace-${path}`)
    await ottla.ok("DELETE", "/config/karapace-order-avro")
    const ids = await fill(ottla, "ottla")
    expectUnused(ids, first.ids, "Ottla")
    const answers = await answersOf(ottla)

    await withKarapace(python, broker.bootstrap, async (karapace) => {
      await expectAnswers(karapace, answers, "Karapace after Ottla")
      expectUnused(await fill(karapace, "again"), ids, "Karapace")
      await expectAnswers(ottla, await answersOf(karapace), "Ottla at the end")
    })
    return `Ottla gave ${first.answers.size} answers of Karapace, and Karapace gave ${answers.size} of Ottla`
  },
}
