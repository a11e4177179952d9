/** Writes and checks the data of the registry, of mirrors, of stream applications and of SQL, since 67cfb06. */
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import type { NewSchema, SchemaRegistry } from "ottla/client"
import { eventually } from "../../verify/harness/until.js"
import { expect, expectEqual } from "../work.js"
import { type DataKind, numbered, rootLogin, type Stage, succeeded, waitFor } from "./stage.js"

const schemas: DataKind = async (old) => {
  const registryOf = ({ library, cluster }: Stage): SchemaRegistry =>
    new library.SchemaRegistry({ url: `http://${cluster.address(1, "http")}`, ...rootLogin })
  await eventually("the registry knows the user", () => registryOf(old).subjects(), { everyMs: 1_000 })
  const bySubject: Record<string, NewSchema> = {
    avro: { schemaType: "AVRO", schema: '{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}' },
    json: { schemaType: "JSON", schema: '{"type":"object"}' },
    protobuf: { schemaType: "PROTOBUF", schema: 'syntax = "proto3"; message Order { int64 id = 1; }' },
    deleted: { schemaType: "AVRO", schema: '"string"' },
  }
  const ids = new Map<string, number>()
  for (const [subject, schema] of Object.entries(bySubject))
    ids.set(subject, await registryOf(old).register(subject, schema))
  await registryOf(old).setConfig({ compatibilityLevel: "FULL" }, "avro")
  await registryOf(old).deleteSubject("deleted")
  return async (now) => {
    const registry = registryOf(now)
    const subjects = await registry.subjects()
    expectEqual(subjects, ["avro", "json", "protobuf"], "subjects")
    for (const subject of subjects)
      expectEqual((await registry.lookUp(subject, bySubject[subject]!)).id, ids.get(subject), `id of ${subject}`)
    expectEqual((await registry.config("avro")).compatibilityLevel, "FULL", "compatibility")
    expect(
      (await registry.register("new", { schemaType: "AVRO", schema: '"int"' })) > Math.max(...ids.values()),
      "an id is used again",
    )
  }
}

/** Repeats the command while its broker has lost the controller, which happens when all kinds of data begin at once. */
export const startMirror = (old: Stage, name: string, topic: string): Promise<unknown> =>
  waitFor(`the mirror ${name} starts`, () =>
    old.command("mirror", "start", name, "--topic", topic).then(
      () => true,
      (error: Error) => (error.message.includes("no contact with the controller") ? false : Promise.reject(error)),
    ),
  )

const mirrorOf =
  (mode: "exact" | "translated"): DataKind =>
  async (old) => {
    const topic = `mirrored-${mode}`
    const sent: string[] = []
    async function copy(stage: Stage, values: readonly string[]): Promise<void> {
      await using source = stage.connect({ bootstrap: stage.cluster.source })
      if (sent.length === 0) succeeded(await source.admin().createTopics([{ name: topic }]))
      await source.producer().sendAll(values.map((value) => ({ topic, value })))
      sent.push(...values)
      const copied = async (): Promise<void> => {
        if (stage === old) await startMirror(old, mode, topic)
        await waitFor(`${topic} exists`, async () =>
          (await stage.admin.listTopics()).some(({ name }) => name === topic),
        )
        await stage.expectValues(topic, sent)
      }
      if (mode === "exact") await copied()
      else await stage.whileRunning(stage.commandLine("mirror", "run", mode), "SIGKILL", copied)
    }
    await old.command("mirror", "create", mode, "--source", old.cluster.source, "--mode", mode)
    await copy(old, numbered(5, "before"))
    return (now) => copy(now, numbered(5, "after"))
  }

/** `agoMs`: the word and the clock of the application are this far in the past. */
type CountOneMore = (stage: Stage, signal: NodeJS.Signals, agoMs?: number) => Promise<void>

/** Creates the topics of a stream application. The result sends a word, runs it until the next count, and ends it. */
export async function wordCounter(old: Stage, prefix: string): Promise<CountOneMore> {
  const program = fileURLToPath(new URL("./counting-app.js", import.meta.url))
  const [words, ...results] = [`${prefix}words`, `${prefix}counts-memory`, `${prefix}counts-disk`]
  const counts: string[] = []
  for (const topic of [words, ...results]) await old.createTopic(topic, { "retention.ms": "-1" })
  return async (stage, signal, agoMs = 0) => {
    await stage.producer.send({ topic: words, key: "k", value: "word", timestamp: Date.now() - agoMs })
    counts.push(String(counts.length + 1))
    const { bootstrap, folder } = stage.cluster
    const clock = `--import=data:text/javascript,const{now}=Date;Date.now=()=>now()-${agoMs}`
    const args = [clock, program, stage.root, bootstrap, join(folder, "state"), prefix]
    await stage.whileRunning(args, signal, () => Promise.all(results.map((topic) => stage.expectValues(topic, counts))))
  }
}

const streamState: DataKind = async (old) => {
  const countOneMore = await wordCounter(old, "")
  // A stop writes the snapshots. After the kill, the changelogs are ahead of them.
  await countOneMore(old, "SIGTERM")
  await countOneMore(old, "SIGKILL")
  return (now) => countOneMore(now, "SIGKILL")
}

const sqlDefinitions: DataKind = async (old) => {
  await old.createTopic("sales")
  await old.send("sales", ['{"total":20}'])
  await old.command("query", "CREATE STREAM declared (total BIGINT) WITH (KAFKA_TOPIC = 'sales');")
  return async (now) => {
    const row = await now.command("query", "SELECT total + 1 AS n FROM declared;", "-o", "jsonl")
    expectEqual(Object.values(JSON.parse(row)), [21], "row of the declared stream")
  }
}

export const applicationData: Readonly<Record<string, DataKind>> = {
  schemas,
  "exact mirror": mirrorOf("exact"),
  "translated mirror": mirrorOf("translated"),
  "stream state": streamState,
  "SQL definitions": sqlDefinitions,
}
