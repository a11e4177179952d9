import assert from "node:assert/strict"
import { after, before, test } from "node:test"
import { isLong } from "../../../verify/harness/series.js"
import { freePort } from "../../../verify/harness/free-port.js"
import { hangMs } from "../../../verify/harness/until.js"
import { jsonKeys } from "./json-schema.js"
import { RunningBroker } from "./fixtures/command.js"

/** One real broker, and the command as people and scripts use it. */
const broker = new RunningBroker()
before(() => broker.start("offsets.topic.num.partitions=1"))
after(() => broker.stop())

async function ok(line: string): Promise<string> {
  const { code, out, err } = await broker.shell(line)
  assert.equal(code, 0, `${line}\n${out}${err}`)
  return out
}

async function fails(line: string, code: number, pattern: RegExp): Promise<void> {
  const ran = await broker.shell(line)
  assert.equal(ran.code, code, `${line}\n${ran.out}${ran.err}`)
  assert.match(ran.err, pattern)
}

const rows = async (line: string): Promise<Record<string, unknown>[]> => JSON.parse(await ok(line))
const keysOf = (row: Record<string, unknown> | undefined) => Object.keys(row ?? {})

test("topic commands create, list, describe, change, trim and delete, and their JSON output has the documented keys", async () => {
  const [made] = await rows("ottla topic create life -p 2 -c retention.ms=7d -o json")
  assert.deepEqual(keysOf(made), jsonKeys["topic create"])
  assert.match(await ok("ottla topic list"), /^NAME +PARTITIONS +REPLICAS\n(.*\n)*life +2 +1\n/)
  assert.deepEqual(keysOf((await rows("ottla topic list --match life -o json"))[0]), jsonKeys["topic list"])
  await ok("seq 10 | ottla produce life -p 0")
  const [altered] = await rows("ottla topic alter life -p 3 -c retention.ms=1d -o json")
  assert.deepEqual(keysOf(altered), jsonKeys["topic alter"])
  const [trimmed] = await rows("ottla topic trim life -p 0 --before -4 --yes -o json")
  assert.deepEqual(keysOf(trimmed), jsonKeys["topic trim"])
  const [life] = await rows("ottla topic describe life -o json")
  assert.deepEqual(keysOf(life), jsonKeys["topic describe"])
  assert.deepEqual(life!.configs, { "retention.ms": "86400000" })
  const partitions = life!.partitions as Record<string, unknown>[]
  assert.deepEqual(keysOf(partitions[0]).sort(), [...jsonKeys["topic describe partition"]].sort())
  assert.deepEqual([partitions.length, partitions[0]!.startOffset, partitions[0]!.endOffset], [3, 6, 10])
  await fails(
    "ottla topic delete life",
    2,
    /Delete life with all records\? There is no terminal to confirm this: add --yes/,
  )
  const [deleted] = await rows("ottla topic delete life --yes -o json")
  assert.deepEqual(keysOf(deleted), jsonKeys["topic delete"])
  await fails("ottla topic describe life", 3, /there is no topic life/)
})

test("--dry-run changes nothing", async () => {
  await ok("ottla topic create dry")
  assert.match(
    await ok("ottla topic create other --dry-run"),
    /topic other would be created: 1 partition, 1 replica each/,
  )
  assert.match(
    await ok("ottla topic alter dry -p 4 -c retention.ms=1s --dry-run"),
    /retention\.ms: 604800000 -> 1000\n +partitions: 1 -> 4/,
  )
  assert.match(await ok("ottla topic delete dry --dry-run"), /topic dry would be deleted/)
  assert.equal(await ok("ottla topic list --match dry -o jsonl | sed 's/.*partitions\":\\([0-9]*\\).*/\\1/'"), "1\n")
  assert.equal(await ok("ottla topic list --match other -o name"), "")
})

test("if the partitions of a topic cannot be changed, its settings do not change either", async () => {
  await ok("ottla topic create whole -p 2")
  await fails("ottla topic alter whole -p 1 -c retention.ms=1s", 1, /currently has 2 partition/)
  assert.doesNotMatch(await ok("ottla topic describe whole"), /retention\.ms/)
  await ok("ottla topic delete whole --yes")
})

test("the exit code is 4 if only some topics are changed, and --if-not-exists accepts existing topics", async () => {
  await fails(
    "ottla topic create twice twice2 && ottla topic create twice thrice",
    4,
    /^ottla: Topic 'twice' already exists\.\n$/,
  )
  assert.match(await ok("ottla topic create twice --if-not-exists"), /topic twice exists already/)
  const again = await ok(
    "ottla topic create twice -p 6 -r 1 -c cleanup.policy=compact -c min.cleanable.dirty.ratio=0.50 --if-not-exists 2>&1",
  )
  assert.match(again, /twice differs, .*: partitions 1, not 6; cleanup.policy delete, not compact\n/)
  await fails("ottla topic delete twice nowhere --yes", 4, /there is no topic nowhere/)
  await ok("ottla topic delete twice --yes --if-exists")
})

test("produce reads records from lines and consume prints them as lines, with keys, headers and formats", async () => {
  await ok("ottla topic create lines -p 1")
  const stored = (await ok("printf 'k1:v1\\nk2:v2\\nk3:\\n' | ottla produce lines -K : -H h=1 --null -o jsonl"))
    .trim()
    .split("\n")
  assert.deepEqual(keysOf(JSON.parse(stored[0]!)), jsonKeys.produce)
  assert.equal(
    await ok("ottla cat lines -f '%p %o %k=%v %h %S\\n'"),
    "0 0 k1=v1 h=1 2\n0 1 k2=v2 h=1 2\n0 2 k3= h=1 -1\n",
  )
  assert.equal(await ok("ottla consume lines -o -2 -n 1"), "v2\n")
  assert.equal(await ok("ottla consume lines -o +1 --end -f '%o '"), "1 2 ")
  assert.deepEqual(keysOf(JSON.parse(await ok("ottla cat lines -f json -n 1"))), jsonKeys.consume)
  assert.equal(
    await ok(
      "printf 'a\\nb' > $DIR/file; ottla produce lines -k whole --file $DIR/file; ottla consume lines -o -1 -e -f '%k %S'",
    ),
    "whole 3",
  )
  assert.equal(await ok("ottla consume lines -o @1h -e | wc -l | tr -d ' '"), "5\n")
})

test("consume ends with code 124 if no record arrives in time, with 0 if it is stopped, and without an error if its output is closed", async () => {
  await ok("ottla topic create waiting && seq 5000 | ottla produce waiting")
  await fails("ottla consume waiting --timeout 300ms", 124, /no records within 300 ms/)
  assert.equal(
    await ok(
      '$NODE dist/ottla.js tail waiting -n 2 > $DIR/out & p=$!; until [ "$(cat $DIR/out | wc -l)" -eq 2 ]; do :; done; kill -TERM $p; wait $p; cat $DIR/out',
    ),
    "4999\n5000\n",
  )
  assert.equal(await ok("set +o pipefail; ottla cat waiting | head -1"), "1\n")
})

if (isLong)
  test("consume -g continues at the committed offsets and commits only the records that it printed", async () => {
    await ok("ottla topic create shared -p 1 && seq 10 | ottla produce shared")
    assert.equal(await ok("ottla consume shared -g readers -o earliest -n 3"), "1\n2\n3\n")
    assert.equal((await rows("ottla group lag readers -o json"))[0]!.lag, 7)
    assert.equal(await ok("ottla consume shared -g readers --end -f '%v '"), "4 5 6 7 8 9 10 ")
    assert.equal(await ok("ottla consume shared -g readers --end"), "")
    const explained = JSON.parse(await ok("ottla group explain readers -o json")) as {
      events: Record<string, unknown>[]
    }
    assert.deepEqual(Object.keys(explained), jsonKeys["group explain"])
    assert.deepEqual(keysOf(explained.events[0]), jsonKeys["group explain event"])
    await fails("ottla consume shared -g readers -o 5", 2, /use ottla group seek/)
    await fails("ottla consume shared -g readers -p 0", 2, /the members of a group cannot choose partitions/)
  })

test("produce reports records that cannot be stored and exits with an error", async () => {
  await fails("echo x | ottla produce no/topic", 1, /topic no\/topic: /)
  await ok("ottla topic create small -c max.message.bytes=200")
  await fails(
    "(echo ok; head -c 400 /dev/zero | tr '\\0' x; echo) | ottla produce small",
    4,
    /1 record was stored, 1 was not stored/,
  )
  await ok("ottla topic create compacted -c cleanup.policy=compact")
  await fails("echo x | ottla produce compacted", 1, /Compacted topic cannot accept message without key\./)
  await fails("echo x | ottla produce small -k a -K :", 2, /cannot be used together/)
  await fails("echo x | ottla produce small -K :", 1, /line 1 has no ":"/)
})

test("produce removes a byte-order mark, and stores only the lines before one that is not UTF-8", async () => {
  await ok("ottla topic create encoded -p 1")
  await fails(
    "printf '\\357\\273\\277a:1\\nb:\\351\\nc:3\\n' | ottla produce encoded -K :",
    4,
    /line 2 of standard input .* save it as UTF-8/,
  )
  assert.equal(await ok("ottla cat encoded -f '%K %k=%v\\n'"), "1 a=1\n")
})

test("group commands seek, describe, reset, explain and delete", async () => {
  await ok("ottla topic create read -p 2 && seq 10 | ottla produce read -p 1")
  const [seeked] = await rows("ottla group seek g --topic read --to earliest -o json")
  assert.deepEqual(keysOf(seeked), jsonKeys["group seek"])
  assert.deepEqual(keysOf((await rows("ottla group list -o json"))[0]), jsonKeys["group list"])
  assert.match(await ok("ottla group list --state Empty -o name"), /^g$/m)
  const lag = await rows("ottla group lag g -o json")
  assert.deepEqual(keysOf(lag[0]), jsonKeys["group lag"])
  assert.deepEqual(
    lag.map((row) => row.lag),
    [0, 10],
  )
  assert.match(await ok("ottla group reset g --topic read -p 1 --to 7"), /read-1: 0 -> 7 \(not done\)/)
  assert.deepEqual(
    (await rows("ottla group lag g -o json")).map((row) => row.lag),
    [0, 10],
  )
  assert.match(await ok("ottla group reset g --topic read -p 1 --to 7 --execute"), /read-1: 0 -> 7\n/)
  assert.deepEqual(
    (await rows("ottla group lag g -o json")).map((row) => row.lag),
    [0, 3],
  )
  const [described] = await rows("ottla group describe g -o json")
  assert.deepEqual(keysOf(described), jsonKeys["group describe"])
  assert.match(await ok("ottla group explain g"), /^Group g: Empty, classic protocol/)
  const [deleted] = await rows("ottla group delete g --yes -o json")
  assert.deepEqual(keysOf(deleted), jsonKeys["group delete"])
  for (const verb of ["describe", "lag", "explain", "delete --yes", "seek --to end"])
    await fails(`ottla group ${verb} g`, 3, /^ottla: there is no group g\n$/)
})

test("config set says when a change has no effect or needs a restart", async () => {
  const changes = "num.io.threads=16 ssl.client.auth=none num.recovery.threads.per.data.dir=9 max.connections=5000"
  const { code, err } = await broker.shell(`ottla config set broker/1 ${changes} --dry-run`)
  assert.equal(code, 0, err)
  assert.match(err, /num\.io\.threads has no effect/)
  assert.match(err, /ssl\.client\.auth has no effect, also after a restart/)
  assert.match(err, /data\.dir takes effect when the broker is restarted/)
  assert.doesNotMatch(err, /max\.connections/)
  assert.match((await broker.shell("ottla config set broker log.retention.hours=1")).err, /into the settings file/)
  assert.match((await broker.shell("ottla topic create p -c preallocate=true --dry-run")).err, /has no effect/)
})

test("config get, set and unset work, and suggest the closest name for a misspelt setting", async () => {
  await ok("ottla topic create settings")
  const [set] = await rows("ottla config set topic/settings segment.bytes=64MiB -o json")
  assert.deepEqual(keysOf(set), jsonKeys["config set"])
  const [described] = await rows("ottla config get topic/settings -o json")
  assert.deepEqual(keysOf(described), jsonKeys["config get"])
  assert.equal(described!.value, "67108864")
  await ok("ottla config unset topic/settings segment.bytes")
  assert.match(await ok("ottla config get topic/settings"), /topic\/settings has no settings of its own/)
  assert.match(await ok("ottla config get broker/1 node.id"), /node\.id +1 +default/)
  await fails("ottla config get topic/settings no.such", 3, /has no setting no\.such/)
  const slip = /did you mean retention\.ms\?/
  await fails("ottla config get topic/settings retension.ms", 3, slip)
  await fails("ottla config set topic/settings retension.ms=1d", 1, slip)
  await fails("ottla topic alter settings -c retension.ms=1d", 1, slip)
  await fails("ottla topic create slip -c retension.ms=1d", 1, slip)
  await fails("ottla config set topic/settings retention.ms=soon", 1, /retention\.ms/)
  await fails("ottla config get settings", 2, /settings is not a resource/)
  for (const rest of ["set topic settings retention.ms=5", "unset topic settings retention.ms", "get topic settings"])
    await fails(`ottla config ${rest}`, 2, /^ottla: topic is not a resource; write topic\/settings\n$/)
  await fails("ottla config set topic/settings retention.ms", 2, /^ottla: retention\.ms is not a setting; .*\n$/)
})

test("a folder that cannot be used for a backup is refused immediately", {
  timeout: hangMs,
}, async () => {
  await fails("ottla cluster backup /proc/x", 1, /the folder \/proc\/x cannot be created/)
  await fails("ottla cluster backup $DIR/data/backup", 1, /is in .*\/data, a log directory of a node: use a folder/)
  const here = "--set node.id=1 --set log.dirs=$DIR/new"
  await fails(`ottla cluster restore ${here} --from /proc/x`, 1, /\/proc\/x does not exist: use a backup/)
  await fails(`ottla cluster restore ${here} --from package.json`, 1, /package.json cannot be read \(.*ENOTDIR\)/)
  await fails(`ottla cluster restore ${here} --logs --from /proc/x`, 1, /\/proc\/x does not exist: use a backup/)
})

test("cluster commands print text, or JSON with the documented keys", async () => {
  assert.match(await ok("ottla cluster health"), /1 broker, .*\n( +warning: node 1: the disk .*\n)?healthy\n$/)
  assert.deepEqual(Object.keys(JSON.parse(await ok("ottla cluster health -o json"))), jsonKeys["cluster health"])
  assert.deepEqual(keysOf((await rows("ottla cluster brokers -o json"))[0]), jsonKeys["cluster brokers"])
  const quorum = JSON.parse(await ok("ottla cluster quorum -o json")) as { nodes: Record<string, unknown>[] }
  assert.deepEqual(Object.keys(quorum), jsonKeys["cluster quorum"])
  assert.deepEqual(keysOf(quorum.nodes[0]), jsonKeys["cluster quorum node"])
  await fails("ottla cluster drain 7", 3, /there is no broker 7; there are 1/)
  await fails("ottla cluster health --json", 2, /did you mean --output json\?/)
})

test("ottla bench prints the throughput", async () => {
  await ok("ottla topic create bench")
  assert.match(await ok("ottla bench produce bench -n 2000"), /^2000 records in .* records\/s/)
  const read = JSON.parse(await ok("ottla bench consume bench -o json")) as Record<string, unknown>
  assert.deepEqual([keysOf(read), read.records], [jsonKeys.bench, 2000])
})

test("ottla bench produce sends batches of the chosen codec and size, at the chosen rate", async () => {
  await ok("ottla topic create bench-batches --partitions 2")
  const options = "-n 200 --size 1KB --compression zstd --batch-records 50 --rate 2000/s -o json"
  const result = JSON.parse(await ok(`ottla bench produce bench-batches ${options}`))
  assert.ok(result.recordsPerSecond <= 2700, JSON.stringify(result))
  const lines = (await ok("ottla cat bench-batches --partition 1")).trim().split("\n")
  assert.deepEqual([lines.length, new Set(lines).size, lines[0]!.length], [100, 100, 1000])
})

test("ottla bench produce refuses a value that no request can carry, and names its own option", async () => {
  await fails("ottla bench produce bench -n 1 --size 100MB", 2, /--size must be below 64.0 MiB/)
})

test("a misspelt command ends with code 2 and a suggestion, an unreachable broker with code 1", async () => {
  await fails("ottla topik list", 2, /^ottla: there is no command topik; did you mean topic\? See ottla --help\n$/)
  await fails("ottla topic list --outptu json", 2, /did you mean --output\? See ottla topic list --help/)
  await fails("ottla topic list --bootstrap-servr a", 2, /did you mean --bootstrap-server\?/)
  await fails(
    "ottla topic create a --replication-factor 1",
    2,
    /no option --replication-factor; did you mean --replicas\?/,
  )
  await fails("ottla topic create a -p x", 2, /^ottla: --partitions x: write a whole number from 1 to 1000000\. See/)
  await fails("ottla topic list -b nowhere:port", 2, /--bootstrap-server: "nowhere:port" is not an address/)
  await fails(`ottla topic list -b 127.0.0.1:${await freePort()}`, 1, /127\.0\.0\.1:\d+: nothing listens there/)
})

test("a missing argument or value ends with code 2, and the error has its name and an example", async () => {
  await fails("ottla topic create", 2, /^ottla: the argument <topic> is missing\. See ottla topic create --help\n$/)
  await fails("ottla group reset g", 2, /^ottla: --to is missing; write for example --to earliest\. See/)
  await fails("ottla group reset g --to", 2, /^ottla: --to has no value; write for example --to earliest\. See/)
  await fails("ottla server start --port 9300", 2, /use --set listeners=PLAINTEXT:\/\/127\.0\.0\.1:9300\. See/)
})

test("ottla kafka lists the tools and suggests the closest name for a misspelt one", async () => {
  for (const line of ["ottla kafka", "ottla help kafka"]) assert.match(await ok(line), /^ {2}ottla kafka topics$/m)
  assert.match(await ok("ottla --help"), /^ +kafka +Run Kafka's own tools$/m)
  await fails("ottla kafka topic --list", 2, /there is no tool topic; did you mean topics\?/)
  await fails("ottla kafka constructor", 2, /there is no tool constructor\./)
})

test("the help of every command has an example", async () => {
  const words = async (path: string): Promise<string[]> =>
    (await ok(`ottla __complete -- ${path} ''`)).trim().split("\n")
  const commands: string[] = []
  for (const noun of ["topic", "group", "config", "cluster", "bench", "server"])
    for (const verb of await words(noun)) if (/^[a-z]/.test(verb)) commands.push(`${noun} ${verb}`)
  assert.ok(commands.length > 25, commands.join())
  commands.push("produce", "consume", "cat", "tail", "dev", "gateway", "tap", "completion")
  const helps = await Promise.all(
    commands.map(async (command) => [command, await ok(`ottla ${command} --help`)] as const),
  )
  for (const [command, help] of helps) assert.match(help, /Examples?:\s[\s\S]*ottla/, command)
})

test("shell completion offers commands and topic names", async () => {
  await ok("ottla topic create complete-me")
  assert.equal(await ok("ottla __complete -- topic cr"), "create\n")
  assert.equal(await ok("ottla __complete -- topic describe complete"), "complete-me\n")
  for (const shell of ["bash", "zsh", "fish"]) assert.match(await ok(`ottla completion ${shell}`), /ottla __complete/)
})
