import assert from "node:assert/strict"
import { EventEmitter, once } from "node:events"
import { PassThrough } from "node:stream"
import { after, before, test } from "node:test"
import { Client } from "../../client/index.js"
import { RunningBroker } from "./fixtures/command.js"
import { run } from "./run.js"

const broker = new RunningBroker()
let client: Client
before(async () => {
  await broker.start("offsets.topic.num.partitions=1")
  client = new Client({ bootstrap: broker.bootstrap })
})
after(async () => {
  await client.close()
  await broker.stop()
})

const ottla = (line: string) => broker.run(line.split(" "))

/** Creates a topic with ten records. The stream application with the same name is at offset 4. */
async function create(name: string): Promise<void> {
  await client.admin().createTopics([name, `${name}-ottla-offsets`].map((each) => ({ name: each, partitions: 1 })))
  assert.equal((await broker.run(["produce", name], "v\n".repeat(10))).code, 0)
  await commit(name, 4n)
}

const commit = (name: string, offset: bigint) =>
  client.admin().alterGroupOffsets(name, [{ topic: name, partition: 0, offset }])

/** The start of the topic, and the offset of its group. */
async function stateOf(name: string): Promise<unknown[]> {
  const [start] = await client.admin().listOffsets([{ topic: name, partition: 0, at: "earliest" }])
  return [start!.error ?? start!.offset, (await client.admin().listGroupOffsets(name))[0]?.offset]
}

/** Runs a command on a terminal, and agrees to its question after `meanwhile`. Returns the exit code. */
async function agreeAfter(line: string, meanwhile: () => Promise<unknown>): Promise<number> {
  const terminal = () => Object.assign(new PassThrough(), { isTTY: true })
  const [stdin, stderr] = [terminal(), terminal()]
  const env = { ...process.env, OTTLA_BOOTSTRAP: broker.bootstrap }
  const ended = run(line.split(" "), Object.assign(new EventEmitter(), { stdin, stderr, stdout: terminal(), env }))
  await once(stderr, "data")
  await meanwhile()
  stdin.write("y\n")
  return ended
}

test("a command that changes something refuses a number after the end that is also a time", async () => {
  await create("a")
  const nowMs = Date.now()
  for (const command of [
    "topic trim a --yes --before",
    "topic trim a --dry-run --before",
    "group seek a --to",
    "group reset a --execute --to",
    "streams reset a --topic a --yes --to",
  ])
    for (const [position, advice] of [
      [nowMs, /@20\d\d-.*latest/],
      [20241231, /@20\d\d-.*latest/],
      [`@${nowMs}000`, /looks like microseconds/],
    ] as const) {
      const { code, err } = await ottla(`${command} ${position}`)
      assert.deepEqual([code, advice.test(err)], [2, true], `${command} ${position}: ${err}`)
    }
  assert.deepEqual(await stateOf("a"), [0n, 4n])
})

test("another large number is the end, and a command that only reads accepts any", async () => {
  await create("b")
  assert.equal((await ottla("consume b -o 20241231 --end")).code, 0)
  await ottla("group seek b --to 1000000")
  await ottla("topic trim b --before 9999999999 --yes")
  assert.deepEqual(await stateOf("b"), [10n, 10n])
})

test("a move of a group says how many records it skips and reads again, also before it acts", async () => {
  await create("c")
  assert.match((await ottla("group reset c --to latest")).err, /would skip 6 records and read 0 again/)
  assert.match((await ottla("streams reset c --topic c --to 1")).err, /would skip 0 records and read 3 again.*\?/)
  const moved = await ottla("group seek c --to 5")
  assert.deepEqual([moved.out, moved.err], ["c-0: 4 -> 5\n", "ottla: c will skip 1 record and read 0 again\n"])
  assert.match((await ottla("group seek new --topic c --to 7")).err, /no offset in 1 partition, .* after 7 records/)
  for (const line of ["group reset c --to 2", "streams reset c --topic c --to 2 --dry-run"])
    assert.equal(JSON.parse((await ottla(`${line} -o json`)).out)[0].skipped, -3)
})

test("a trim deletes nothing of a topic that was created again during its question", async () => {
  await create("d")
  const code = await agreeAfter("topic trim d --before 5", async () => {
    await client.admin().deleteTopics(["d"])
    await create("d")
  })
  assert.deepEqual([code, await stateOf("d")], [1, [0n, 4n]])
  assert.deepEqual([await agreeAfter("topic trim d --before 5", async () => {}), await stateOf("d")], [0, [5n, 4n]])
})

test("a reset changes nothing if the application has committed during its question", async () => {
  await create("e")
  const line = "streams reset e --topic e --to 6"
  assert.deepEqual([await agreeAfter(line, () => commit("e", 5n)), await stateOf("e")], [1, [0n, 5n]])
  assert.deepEqual([await agreeAfter(line, async () => {}), await stateOf("e")], [0, [0n, 6n]])
})

test("the counts of a move and of a trim are records, without transaction markers", async () => {
  await client.admin().createTopics([{ name: "marked", partitions: 1 }])
  const producer = client.producer({ transactionalId: "marked" })
  for (const value of ["a", "b", "c"]) await producer.transaction((each) => each.send({ topic: "marked", value }))
  await commit("marked", 0n)
  assert.match((await ottla("group seek marked --to 5 --dry-run")).err, /would skip 3 records and/)
  assert.match((await ottla("topic trim marked --before 5 --dry-run")).out, /: 3 records before 5/)
})

test("the offsets that mark closed dead letters are not moved", async () => {
  await create("mailing.redrive")
  assert.match((await ottla("group seek mailing.redrive --to latest")).err, /dead letters of mailing/)
  assert.deepEqual(await stateOf("mailing.redrive"), [0n, 4n])
})

test("a dry run of a trim names unread records, and refuses a compacted topic and a time in the future", async () => {
  await create("f")
  assert.match((await ottla("topic trim f --before latest --dry-run")).err, /The group f has not read 6 records/)
  const tomorrow = `@${new Date(Date.now() + 86_400_000).toISOString()}`
  assert.equal((await ottla(`topic trim f --before ${tomorrow} --dry-run`)).code, 2)
  assert.match((await ottla(`group seek f --to ${tomorrow} --dry-run`)).err, /is in the future/)
  await client.admin().createTopics([{ name: "table", partitions: 1, configs: { "cleanup.policy": "compact" } }])
  const { code, err } = await ottla("topic trim table --before latest --dry-run")
  assert.match(`${code} ${err}`, /^1 .*compacted topic/)
})

/** The committed records a to e have the offsets 0, 2, 7, 9 and 10. X, Y and Z are aborted, and the end is 14. */
async function createWithTransactions(topic: string): Promise<void> {
  await client.admin().createTopics([{ name: topic, partitions: 1 }])
  const producer = client.producer({ transactionalId: topic })
  for (const values of ["a", "b", "XY", "c", "d", "e", "Z"]) {
    const records = [...values].map((key) => ({ topic, key, value: JSON.stringify({ key }) }))
    if (values === "d") await client.producer().sendAll(records)
    else {
      const transaction = await producer.begin()
      await transaction.sendAll(records)
      await (values === values.toUpperCase() ? transaction.abort() : transaction.commit())
    }
    // It ends when the marker is stored.
    await Array.fromAsync(client.consumer({ topics: [topic], from: "earliest", until: "latest" }))
  }
}

test("a reader that starts at -N or +N counts the records that it gets", async () => {
  await createWithTransactions("read")
  const printed = async (flags: string): Promise<string> =>
    (await ottla(`consume read -e -f %k ${flags}`)).out.replaceAll("\n", "")
  assert.deepEqual([await printed("-o -3"), await printed("-o +2")], ["cde", "cde"])
  assert.equal(await printed("-o -5 --isolation read_uncommitted"), "YcdeZ")
  assert.equal(await printed("-o +3 --isolation read_uncommitted"), "YcdeZ")
  const { out, err } = await broker.run(["query", "--from", "-2", "-o", "json", "SELECT ROWOFFSET FROM `read`"])
  assert.deepEqual(out.match(/\d+/g), ["9", "10"], err)
})

test("a move and a trim to -N leave N committed records", async () => {
  await createWithTransactions("kept")
  assert.equal((await ottla("group seek kept --topic kept --to -2")).out, "kept-0: (none) -> 9\n")
  assert.match((await ottla("topic trim kept --before -2 --yes")).out, /: 3 records before 9/)
  assert.equal((await ottla("cat kept -f %k")).out.replaceAll("\n", ""), "de")
})

test("the end of a partition minus its start is called offsets", async () => {
  await createWithTransactions("named")
  assert.match((await ottla("topic describe named")).out, /END +OFFSETS\n.* 14 +14\n/)
})
