import assert from "node:assert/strict"
import { createHash } from "node:crypto"
import { test } from "node:test"
import { string } from "../../client/typed/codecs.js"
import type { ConsumerRecord } from "../../client/record.js"
import { topic } from "../../client/typed/topic.js"
import { topology } from "../dsl/topology.js"
import { session } from "../dsl/windows.js"
import { type Failure, failureText } from "../errors.js"
import { type AppWorld, inAppWorld } from "./fixtures/app-world.js"
import { copy } from "./fixtures/topologies.js"

const topics = { lines: 1, copies: 1, dead: 1 }
const texts = (name: string) => topic(name, { key: string, value: string })
const line = (value: string) => ({ topic: "lines", key: "k", value })
const endsWith = (t: AppWorld, last: string): Promise<void> =>
  t.until("the last record is processed", async () => (await t.values("copies")).at(-1) === last)

const headerOf = ({ headers }: ConsumerRecord, name: string): string | undefined =>
  headers.find(({ key }) => key === `__streams.errors.${name}`)?.value?.toString()
const isLetter = (record: ConsumerRecord): boolean => headerOf(record, "part") === undefined

/** The value of the only letter, from its parts. */
async function joinedParts(t: AppWorld): Promise<string> {
  const parts = (await t.read("dead")).filter((record) => !isLetter(record))
  const value = Buffer.alloc(Number(parts[0] ? headerOf(parts[0], "part")!.split("/")[1] : 0))
  for (const part of parts) part.value!.copy(value, Number.parseInt(headerOf(part, "part")!, 10))
  return value.toString()
}

const limits = [
  [{ "max.message.bytes": "1000" }, { value: "x".repeat(5_000) }, /the key "k"/],
  [{ "cleanup.policy": "compact" }, { key: null }, /no key/],
  [{ "message.timestamp.before.max.ms": "3600000" }, { timestamp: 1 }, /the key "k"/],
] as const

for (const processingGuarantee of ["exactly_once", "at_least_once"] as const)
  for (const [configs, change, named] of limits)
    for (const isKnown of [true, false])
      test(`${processingGuarantee}: onError passes ${isKnown ? "a known" : "an unknown"} ${Object.keys(configs)}`, () =>
        inAppWorld({ topics, options: { processingGuarantee, deadLetterTopic: "dead" } }, async (t) => {
          const restrict = () => Promise.all(["copies", "dead"].map((name) => t.broker.alterTopic(name, configs)))
          let text = ""
          const onError = (failure: Failure) => {
            text = failureText(failure)
            return "deadLetter" as const
          }
          if (isKnown) await restrict()
          const { warnings } = await t.start("a", copy(String), { onError })
          await t.broker.passTime(1_000)
          await restrict()
          await t.send(line("first"), { ...line("bad"), ...change }, line("last"))
          await endsWith(t, "last")
          await t.until("there is a dead letter", async () => (await t.read("dead")).some(isLetter))
          if ("value" in change) await t.until("it is whole", async () => (await joinedParts(t)) === change.value)
          assert.equal((await t.read("dead")).filter(isLetter).length, 1)
          assert.deepEqual(await t.values("copies"), ["first", "last"])
          assert.match(text, /offset 1 of lines-0/)
          assert.match(text, named)
          if (isKnown) assert.doesNotMatch(warnings.join(), /since the last commit/)
        }))

test("the dead letter of a large compressed record has its place, and its value follows in parts", () =>
  inAppWorld({ topics, options: { onError: "deadLetter", deadLetterTopic: "dead" } }, async (t) => {
    await t.client.producer({ compression: "gzip", maxRequestBytes: 2 << 20 }).send(line("x".repeat(1_200_000)))
    await t.send(line("last"))
    await t.start(
      "a",
      copy((value) => (value === "last" ? value : assert.fail("no"))),
    )
    await endsWith(t, "last")
    const [letter] = await t.read("dead")
    const header = (name: string) => String(letter!.headers.find(({ key }) => key.endsWith(name))?.value)
    assert.deepEqual([String(letter!.key), header("offset"), header("omitted")], ["k", "0", "value"])
    assert.ok((await joinedParts(t)) === "x".repeat(1_200_000))
  }))

test("the application stops if the key of a dead letter does not fit its topic", () =>
  inAppWorld({ topics, options: { onError: "deadLetter", deadLetterTopic: "dead" } }, async (t) => {
    await t.broker.alterTopic("dead", { "max.message.bytes": "2000" })
    await t.send({ ...line("v"), key: "k".repeat(3_000) })
    const failing = copy(() => assert.fail("no"))
    await assert.rejects(t.create("a", failing).app.run(), /a dead letter cannot be written to dead/)
  }))

for (const kind of ["table", "session"])
  test(`an aggregate of a ${kind} that becomes too large is named, and stays as it was`, () =>
    inAppWorld({ topics }, async (t) => {
      const app = topology()
      const grouped = app.stream(texts("lines")).dropNullValues().groupByKey()
      const join = (a: string, b: string): string => a + b
      const length = (all: string | null) => ({ key: "k", value: String(all?.length) })
      if (kind === "table") grouped.reduce(join).toStream().map(length).to(texts("copies"))
      else
        grouped
          .windowedBy(session("1h", { grace: 0 }))
          .reduce(join)
          .toStream()
          .map(length)
          .to(texts("copies"))
      for (const size of [600_000, 600_000, 1]) await t.send(line("x".repeat(size)))
      await assert.rejects(t.create("a", app).app.run(), { message: /write .* offset 1 of lines-0.*the key "k"/ })
      await t.start("a", app, { onError: "skip" })
      await endsWith(t, "600001")
    }))

for (const [compression, ofTopic, length] of [
  ["gzip", "producer", "50001"],
  ["lz4", "producer", "50001"],
  ["gzip", "uncompressed", "1"],
] as const)
  test(`an entry is skipped only if it is too large with ${compression} and compression.type=${ofTopic}`, () =>
    inAppWorld({ topics }, async (t) => {
      const app = topology()
      const topicConfigs = { "max.message.bytes": "5000", "compression.type": ofTopic }
      const grouped = app.stream(texts("lines")).dropNullValues().groupByKey()
      const joined = grouped.reduce((a, b) => a + b, { topicConfigs }).toStream()
      joined.mapValues((all) => String(all?.length)).to(texts("copies"))
      const noise = createHash("shake256", { outputLength: 6_000 }).digest("base64")
      await t.send(line("x".repeat(50_000)), line(noise), line("x"))
      await t.start("a", app, { onError: "skip", producer: { compression } })
      await endsWith(t, length)
    }))
