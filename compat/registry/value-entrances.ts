/** Lists the ways in which `exact-values` writes and reads values with Ottla. A value is one line of JSON. */
import { Client, Decimal, schema, string, topic } from "../../src/client/index.js"
import type { RecordPage } from "../../src/services/console/shared/records.js"
import { exactNumber, parseJson, printJson } from "../../src/core/schema/typed/json.js"
import { ownProgram } from "../../verify/harness/broker-process.js"
import { expect, runOk } from "../work.js"
import type { Format } from "./schemas.js"

export interface Place {
  readonly bootstrap: string
  readonly url: string
  /** Also the name of the topic with the records of Python. Its subject has the schema. */
  readonly format: Format
}

export interface Entrance {
  readonly name: string
  /** Stores the values in `target`, an empty topic with one partition. */
  write?(place: Place, target: string, texts: readonly string[]): Promise<unknown>
  /** The values that Python has written. */
  read(place: Place): Promise<string[]>
}

/** Posts `body` if there is one. */
export async function request(url: string, body?: string): Promise<string> {
  const headers = { "content-type": "application/json", origin: new URL(url).origin }
  const response = await fetch(url, body === undefined ? {} : { method: "POST", headers, body })
  const text = await response.text()
  expect(response.ok, `${url}: ${response.status} ${text}`)
  return text
}

export async function recordsOf(
  url: string,
  name: string,
  query = "",
): Promise<{ value: string; valueJson: unknown }[]> {
  const page = await request(`${url}/topics/${name}/partitions/0/records?offset=0&limit=1000${query}`)
  return (parseJson(page) as { messages: [] }).messages
}

/** The field `raw` has bytes. */
const bytesEncoding = ({ format }: Place): BufferEncoding => (format === "avro" ? "latin1" : "base64")

/** Only a Decimal has the zeros at its end, which are a part of the field `any_scale`. */
const numberAt = (text: string, path: string): unknown =>
  path.endsWith("/any_scale") ? Decimal.from(text) : exactNumber(text)

const typedTopic = ({ url, format }: Place, name: string) =>
  topic(name, {
    key: string,
    value: schema<{ raw?: Buffer | undefined }>({ registry: url, subject: `${format}-value`, logicalTypes: true }),
  })

const client: Entrance = {
  name: "client",
  async write(place, target, texts) {
    await using client = new Client({ bootstrap: place.bootstrap })
    const typed = typedTopic(place, target)
    const producer = client.producer()
    for (const text of texts) {
      const value = parseJson(text, numberAt) as { raw?: string }
      const raw = value.raw === undefined ? undefined : Buffer.from(value.raw, bytesEncoding(place))
      await typed.send(producer, { value: { ...value, raw } })
    }
  },
  async read(place) {
    await using client = new Client({ bootstrap: place.bootstrap })
    const consumer = client.consumer({ topics: [place.format], until: "latest" })
    const texts: string[] = []
    for await (const { value } of typedTopic(place, place.format).read(consumer))
      texts.push(printJson({ ...value, raw: value?.raw?.toString(bytesEncoding(place)) }))
    return texts
  },
}

const http: Entrance = {
  name: "HTTP",
  write({ url, format }, target, texts) {
    const messages = texts.map((text) => `{"schema":{"subject":"${format}-value"},"valueJson":${text}}`)
    return request(`${url}/topics/${target}/messages/batch?logical_types=true`, `{"messages":[${messages.join()}]}`)
  },
  read: async ({ url, format }) =>
    (await recordsOf(url, format, "&value=schema&logical_types=true")).map(({ valueJson }) => printJson(valueJson)),
}

async function ottla({ bootstrap, url }: Place, args: readonly string[], input = ""): Promise<string[]> {
  const all = [ownProgram, ...args, "--schema", "--bootstrap-server", bootstrap, "--registry", url]
  return (await runOk(process.execPath, all, { input })).trimEnd().split("\n")
}

const command: Entrance = {
  name: "command",
  write: (place, target, texts) =>
    ottla(place, ["produce", target, "--logical-types", "--subject", `${place.format}-value`], texts.join("\n")),
  read: (place) => ottla(place, ["cat", place.format, "--logical-types"]),
}

const consoleCalls: Entrance = {
  name: "console",
  async write({ url, format }, target, texts) {
    for (const text of texts) {
      const value = { form: "schema", text, subject: `${format}-value` }
      const record = { topic: target, partition: 0, key: null, value, headers: [] }
      const answer = await request(`${url}/console/api/records.produce`, JSON.stringify(record))
      expect(answer.includes('"stored":"yes"'), answer)
    }
  },
  async read({ url, format }) {
    const query = {
      topic: format,
      partition: 0,
      isCommitted: false,
      contains: "",
      where: "",
      start: { from: "oldest" },
    }
    const texts: string[] = []
    let cursor: RecordPage["cursor"] | null = null
    while (cursor?.length !== 0) {
      const input: object = { ...query, keyFormat: "auto", valueFormat: "auto", cursor, limit: 1000, isComplete: true }
      const page: RecordPage = JSON.parse(await request(`${url}/console/api/records.read`, JSON.stringify(input)))
      texts.push(...page.records.map(({ value }) => value!.text))
      cursor = page.cursor
    }
    return texts
  },
}

const jsonColumns =
  '"flag" BOOLEAN, "large_id" BIGINT, "ratio" DOUBLE, "title" STRING, "price" DECIMAL(10, 2), "balance" DECIMAL(38, 18)'

/** SQL has no INSERT. It converts plain JSON, or copies the records of Python, and writes with a schema of its own. */
const sql: Entrance = {
  name: "SQL",
  async write(place, target, texts) {
    const { url, format } = place
    let create = `CREATE STREAM "${target}" AS SELECT * FROM ${format}`
    if (format === "json") {
      await request(`${url}/topics`, '{"topic":"plain","partitions":1}')
      await request(
        `${url}/topics/plain/messages/batch`,
        `{"messages":[${texts.map((text) => `{"valueJson":${text}}`)}]}`,
      )
      create = `CREATE STREAM plain (${jsonColumns});
        CREATE STREAM "${target}" WITH (VALUE_FORMAT = 'JSON_SR') AS SELECT * FROM plain`
    }
    await ottla(place, ["query", `${create}; SELECT 1 FROM "${target}" EMIT CHANGES LIMIT ${texts.length}`])
  },
  async read(place) {
    const lines = await ottla(place, ["query", `SELECT * FROM ${place.format}`, "-o", "jsonl"])
    const recoded = (_: string, raw: string): string =>
      `"raw":${JSON.stringify(Buffer.from(raw, "base64").toString(bytesEncoding(place)))}`
    return lines.map((line) => line.replace(/"raw":"(.*?)"/, recoded))
  },
}

export const entrances: readonly Entrance[] = [client, http, command, consoleCalls, sql]
