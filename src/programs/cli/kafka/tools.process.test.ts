import assert from "node:assert/strict"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { after, before, test } from "node:test"
import { until } from "../../../../verify/harness/until.js"
import { Client } from "../../../client/index.js"
import { RunningBroker, runOttla, runProgram } from "../fixtures/command.js"

/** These tests run Kafka's tools, some by their scripts. The expected output was compared with Apache Kafka. */
const broker = new RunningBroker()
before(() => broker.start("offsets.topic.num.partitions=1"))
after(() => broker.stop())

const bin = (tool: string) => join(process.cwd(), "bin", "kafka", `kafka-${tool}.sh`)
const run = (tool: string, line: string, input = "") =>
  runOttla(["kafka", tool, "--bootstrap-server", broker.bootstrap, ...line.split(" ").filter((word) => word !== "")], {
    input,
  })

async function prints(tool: string, line: string, expected: string | RegExp, input = ""): Promise<void> {
  const { code, out, err } = await run(tool, line, input)
  assert.equal(code, 0, `${tool} ${line}\n${out}${err}`)
  if (typeof expected === "string") assert.equal(out, expected)
  else assert.match(out, expected)
}

async function fails(tool: string, line: string, pattern: RegExp): Promise<void> {
  const { code, out, err } = await run(tool, line)
  assert.equal(code, 1, `${tool} ${line}`)
  assert.match(out + err, pattern)
}

/** A consumer must do its work before its time is over, and then ends by it. Each attempt doubles the time. */
function withEnoughTime<T>(what: string, attempt: (timeoutFlag: string) => Promise<T | false>): Promise<T> {
  let attempts = 0
  return until(what, () => attempt(`--timeout-ms ${300 * 2 ** attempts++}`))
}

test("kafka-topics creates, describes, extends and deletes topics", async () => {
  await prints(
    "topics",
    "--create --topic kt --partitions 2 --replication-factor 1 --config retention.ms=1000000",
    "Created topic kt.\n",
  )
  await fails(
    "topics",
    "--create --topic kt",
    /^Error while executing topic command : Topic 'kt' already exists\.\nERROR org\.apache\.kafka\.common\.errors\.TopicExistsException/,
  )
  await prints("topics", "--create --topic kt --if-not-exists", "")
  await prints("topics", "--list", /^kt$/m)
  await prints(
    "topics",
    "--describe --topic kt",
    /^Topic: kt\tTopicId: .{22}\tPartitionCount: 2\tReplicationFactor: 1\tConfigs: .*retention\.ms=1000000\n\tTopic: kt\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\tElr: \tLastKnownElr: \n/,
  )
  await prints("topics", "--describe --under-replicated-partitions", "")
  await prints("topics", "--alter --topic kt --partitions 3", "")
  await fails(
    "topics",
    "--alter --topic kt --partitions 1",
    /The topic kt currently has 3 partition\(s\); 1 would not be an increase\./,
  )
  await prints("topics", "--create --topic gone", "Created topic gone.\n")
  await prints("topics", "--delete --topic gone", "")
  await fails("topics", "--delete --topic gone", /Topic 'gone' does not exist as expected/)
  await prints("topics", "--delete --topic gone --if-exists", "")
  await fails("topics", "--list --create", /Command must include exactly one action/)
})

test("the console consumer prints the records that the console producer sends", async () => {
  await prints("topics", "--create --topic con --partitions 1", "Created topic con.\n")
  await prints(
    "console-producer",
    "--topic con --property parse.key=true --property key.separator=:",
    "",
    "\ufeffk1:v1\nk2:v2\n",
  )
  const consumed = await run(
    "console-consumer",
    "--topic con --from-beginning --max-messages 2 --property print.key=true --property print.offset=true",
  )
  assert.deepEqual([consumed.code, consumed.out], [0, "Offset:0\tk1\tv1\nOffset:1\tk2\tv2\n"])
  assert.match(consumed.err, /^Processed a total of 2 messages\n$/)
  const waited = await withEnoughTime("a record is printed", async (timeout) => {
    const ran = await run("console-consumer", `--topic con --partition 0 --offset 1 ${timeout}`)
    return (ran.out !== "" || ran.code !== 0) && ran
  })
  assert.deepEqual([waited.code, waited.out], [0, "v2\n"])
  assert.match(waited.err, /TimeoutException\nProcessed a total of 1 messages/)
  await fails("console-producer", "--topic con --property parse.key", /Invalid property 'parse\.key'/)
  const utf16 = await run("console-producer", "--topic con", "a\0\n\0")
  assert.match(`${utf16.code} ${utf16.err}`, /^1 .*line 1 of standard input .* save it as UTF-8/)
  await prints("get-offsets", "--topic con", "con:0:2\n")
  await prints("get-offsets", "--topic-partitions con:0 --time -2", "con:0:0\n")
  await fails("get-offsets", "--topic nope", /Could not match any topic-partitions/)
  const file = join(broker.directory, "offsets.json")
  writeFileSync(file, '{"partitions":[{"topic":"con","partition":0,"offset":1}],"version":1}')
  await prints(
    "delete-records",
    `--offset-json-file ${file}`,
    "Executing records delete operation\nRecords delete operation completed:\npartition: con-0\tlow_watermark: 1\n",
  )
})

test("kafka-consumer-groups describes, resets and deletes groups", async () => {
  await prints("topics", "--create --topic cg --partitions 1", "Created topic cg.\n")
  await prints("console-producer", "--topic cg", "", "a\nb\nc\n")
  await broker.run(["group", "seek", "g", "--topic", "cg", "--to", "1"])
  await prints("consumer-groups", "--list", "g\n")
  await prints("consumer-groups", "--list --state", /^GROUP +STATE +\ng +Empty +\n$/)
  await prints(
    "consumer-groups",
    "--describe --group g",
    /^\nGROUP +TOPIC +PARTITION +CURRENT-OFFSET +LOG-END-OFFSET +LAG .*\ng +cg +0 +1 +3 +2 +- +- +-\n$/,
  )
  await prints("consumer-groups", "--describe --group g --state", /g +127\.0\.0\.1:\d+ +\(1\) +- +Empty +0\n$/)
  await prints(
    "consumer-groups",
    "--describe --group nope",
    /^\nError: Executing consumer group command failed due to org\.apache\.kafka\.common\.errors\.GroupIdNotFoundException/,
  )
  await prints("consumer-groups", "--reset-offsets --group g --topic cg --to-latest --dry-run", /\ng +cg +0 +3\n$/)
  await prints("consumer-groups", "--reset-offsets --group g --topic cg:0 --shift-by 1 --execute", /\ng +cg +0 +2\n$/)
  await prints("consumer-groups", "--reset-offsets --group g --all-topics --to-current", /\ng +cg +0 +2\n$/)
  await prints(
    "consumer-groups",
    "--delete-offsets --group g --topic cg",
    /^Request succeeded for deleting offsets from group g\.\n\nTOPIC +PARTITION +STATUS +\ncg +0 +Successful +\n$/,
  )
  await broker.run(["group", "seek", "h", "--topic", "cg", "--to", "1"])
  await prints("consumer-groups", "--delete --group h", "Deletion of requested consumer groups ('h') was successful.\n")
  await prints(
    "consumer-groups",
    "--delete --group h",
    /\* Group 'h' could not be deleted due to: org\.apache\.kafka\.common\.errors\.GroupIdNotFoundException/,
  )
})

test("the console share consumer acknowledges what it prints, and the tools show and reset its group", async () => {
  await prints("topics", "--create --topic jobs --partitions 1", "Created topic jobs.\n")
  await prints("console-producer", "--topic jobs", "", "a\nb\n")
  await prints("share-groups", "--reset-offsets --group w --topic jobs --to-earliest --execute", /\nw +jobs +0 +0\n$/)
  const receive = "--topic jobs --group w --max-messages 2 --formatter-property print.delivery=true"
  await prints("console-share-consumer", `${receive} --release`, "Delivery:1\ta\nDelivery:1\tb\n")
  await prints("console-share-consumer", receive, "Delivery:2\ta\nDelivery:2\tb\n")
  assert.match((await broker.run(["group", "seek", "w", "--to", "1"])).out, /jobs-0: 2 -> 1/)
  await prints(
    "share-groups",
    "--describe --group w",
    /^\nGROUP +TOPIC +PARTITION +START-OFFSET +LAG\nw +jobs +0 +1 +1\n$/,
  )
  await prints("share-groups", "--delete --all-groups", "Deletion of requested share groups ('w') was successful.\n")
})

test("the console consumer reads as a member of a group and commits its offsets", async () => {
  await prints("topics", "--create --topic member --partitions 1", "Created topic member.\n")
  await prints("console-producer", "--topic member", "", "a\nb\nc\n")
  await prints("console-consumer", "--topic member --group m --from-beginning --max-messages 2", "a\nb\n")
  await prints("consumer-groups", "--describe --group m", /\nm +member +0 +2 +3 +1 /)
  await prints("console-consumer", "--topic member --group m --max-messages 1", "c\n")
  await fails("console-consumer", "--topic member --group m --partition 0", /cannot be specified together/)
})

test("kafka-configs and ottla config show and change the log level", async () => {
  const loggers = "--entity-type broker-loggers --entity-name 1"
  await prints(
    "configs",
    `--alter ${loggers} --add-config root=TRACE`,
    "Completed updating config for broker-logger 1.\n",
  )
  assert.match((await broker.run(["config", "get", "logger/1"])).out, /^root\s+TRACE\s/m)
  assert.equal((await broker.run(["config", "set", "logger/1", "root=INFO"])).out, "logger/1 root: TRACE -> INFO\n")
  await prints(
    "configs",
    "--describe --broker-logger 1",
    "Dynamic configs for broker-logger 1 are:\n  root=INFO sensitive=false synonyms={}\n",
  )
  await fails("configs", `--alter ${loggers} --add-config root=LOUD`, /not a supported log level/)
  await fails("configs", "--describe --entity-type broker-loggers", /An entity name must be specified/)
})

test("kafka-configs shows and changes settings", async () => {
  await prints("topics", "--create --topic conf", "Created topic conf.\n")
  await prints(
    "configs",
    "--alter --entity-type topics --entity-name conf --add-config retention.ms=5000,cleanup.policy=[compact,delete]",
    "Completed updating config for topic conf.\n",
  )
  await prints(
    "configs",
    "--describe --topic conf",
    /^Dynamic configs for topic conf are:\n {2}cleanup\.policy=compact,delete sensitive=false synonyms=\{DYNAMIC_TOPIC_CONFIG:cleanup\.policy=compact,delete, .*\n {2}retention\.ms=5000 /,
  )
  await prints(
    "configs",
    "--alter --topic conf --delete-config cleanup.policy,retention.ms",
    "Completed updating config for topic conf.\n",
  )
  await prints("configs", "--describe --topic conf", "Dynamic configs for topic conf are:\n")
  await prints(
    "configs",
    "--alter --entity-type brokers --entity-default --add-config log.cleaner.threads=2",
    "Completed updating default config for brokers in the cluster.\n",
  )
  await prints(
    "configs",
    "--describe --entity-type brokers --entity-default",
    /log\.cleaner\.threads=2 sensitive=false synonyms=\{DYNAMIC_DEFAULT_BROKER_CONFIG:log\.cleaner\.threads=2/,
  )
  await fails("configs", "--alter --topic nope --add-config retention.ms=1", /UnknownTopicOrPartitionException/)
})

test("kafka-reassign-partitions warns that copies between log directories have no limit", async () => {
  await prints("topics", "--create --topic moved --partitions 1", "Created topic moved.\n")
  const file = join(broker.directory, "moves.json")
  writeFileSync(file, '{"partitions":[{"topic":"moved","partition":0,"replicas":[1]}],"version":1}')
  const line = `--execute --reassignment-json-file ${file} --replica-alter-log-dirs-throttle`
  assert.match((await run("reassign-partitions", `${line} 1000`)).err, /-throttle has no effect/)
  assert.equal((await run("reassign-partitions", `${line} -1`)).err, "")
})

// The expected levels are those that Kafka 4.4.0 prints.
test("a release stands for the levels of its features, in version-mapping and in upgrades", async () => {
  const levels = (...numbers: number[]) =>
    ["kraft", "transaction", "group", "eligible.leader.replicas", "share", "streams"]
      .map((name, index) => `${name}.version=${numbers[index]}\n`)
      .join("")
  const mapping = (...args: string[]) => runProgram(bin("storage"), ["version-mapping", ...args])
  assert.equal((await mapping("-r", "4.0")).out, `metadata.version=25 (4.0)\n${levels(1, 2, 1, 0, 0, 0)}`)
  assert.equal((await mapping("-r", "3.9-IV0")).out, `metadata.version=21 (3.9-IV0)\n${levels(1, 0, 0, 0, 0, 0)}`)
  assert.equal((await mapping()).out, `metadata.version=30 (4.3-IV0)\n${levels(1, 2, 1, 1, 1, 1)}`)
  assert.equal((await mapping("-r", "4.4")).out, `metadata.version=33 (4.4)\n${levels(1, 2, 1, 1, 2, 1)}`)
  assert.match((await mapping("-r", "5.0")).err, /Unknown metadata\.version '5\.0'\. Supported .*4\.3-IV0/)
  await prints(
    "features",
    "describe",
    /^Feature: metadata\.version {26}SupportedMinVersion: 3\.3-IV3 {10}SupportedMaxVersion: 4\.3-IV0 {10}FinalizedVersionLevel: 4\.3-IV0 {10}Epoch: \d+$/m,
  )
  await prints(
    "features",
    "upgrade --release-version 4.3 --dry-run",
    /^eligible\.leader\.replicas\.version can be upgraded to 1\.\n(.*\n)*metadata\.version can be upgraded to 30\.\n/,
  )
})

test("a server that starts with a formatted directory has the chosen cluster id", async () => {
  const { out } = await runProgram(bin("storage"), ["random-uuid"])
  const clusterId = out.trim()
  assert.match(clusterId, /^[A-Za-z0-9_-]{22}$/)
  const [config, data] = [join(broker.directory, "server.properties"), join(broker.directory, "formatted")]
  writeFileSync(
    config,
    `process.roles=broker,controller\nnode.id=7\nlisteners=PLAINTEXT://127.0.0.1:0\nlog.dirs=${data}\n`,
  )
  const storage = (...args: string[]) => runProgram(bin("storage"), [...args, "-c", config])
  assert.match((await storage("info")).out, /Found problem:\n.*formatted does not exist/)
  assert.match((await storage("format")).err, /--cluster-id\/-t is required/)
  assert.match((await storage("format", "-t", clusterId, "-r", "4.0")).err, /kafka-features\.sh downgrade/)
  assert.match((await storage("format", "-t", clusterId, "-r", "4.4")).err, /has 30; omit the option/)
  assert.equal(
    (await storage("format", "-t", clusterId, "--release-version", "4.3")).out,
    `Formatting metadata directory ${data}.\n`,
  )
  assert.match((await storage("format", "-t", clusterId)).err, /is already formatted\. Use --ignore-formatted/)
  assert.equal(
    (await storage("format", "-t", clusterId, "--ignore-formatted")).out,
    "All of the log directories are already formatted.\n",
  )
  assert.match(
    (await storage("info")).out,
    new RegExp(`Found metadata: \\{cluster\\.id=${clusterId}, directory\\.id=.{22}, node\\.id=7, version=1\\}`),
  )
  const more = [
    `log.dirs=${join(broker.directory, "new")},${data}`,
    `metadata.log.dir=${join(broker.directory, "new")}`,
  ]
  writeFileSync(`${config}.more`, readFileSync(config, "utf8").replace(/log\.dirs.*/, more.join("\n")))
  assert.match(
    (await runProgram(bin("storage"), ["format", "-t", "AAAAAAAAAAAAAAAAAAAAAQ", "-g", "-c", `${config}.more`])).err,
    new RegExp(`belongs to cluster ${clusterId}`),
  )
  assert.equal(
    (await runProgram(bin("storage"), ["format", "-t", clusterId, "-g", "-c", `${config}.more`])).out,
    `Formatting metadata directory ${join(broker.directory, "new")}.\n`,
  )
  // The script replaces itself with the broker (exec), so a signal to the script reaches the broker.
  const line = `"${bin("server-start")}" ${config} --override ottla.http.listeners= > $DIR/start & p=$!; until grep -q ready $DIR/start; do :; done; kill -TERM $p; wait $p; cat $DIR/start`
  const started = await broker.shell(line)
  assert.equal(started.code, 0, started.err)
  assert.match(started.out, /^ottla is ready: node 7 at /)
})

test("kafka-producer-perf-test gives its records the keys of a range", async () => {
  const perf = "--topic keyed --num-records 3 --payload-monotonic --throughput -1 --record-key-range 2"
  await fails("producer-perf-test", perf, /--key-distribution must be 'range' or 'random'/)
  await prints("producer-perf-test", `${perf} --key-distribution range`, /3 records sent/)
  const read = "--topic keyed --partition 0 --offset 0 --max-messages 3 --formatter-property print.key=true"
  assert.equal((await run("console-consumer", read)).out, "0\t0\n1\t1\n0\t2\n")
})

test("kafka-share-groups resets a group to an offset, exports its offsets, and reads them from a file", async () => {
  await prints("producer-perf-test", "--topic tasks --num-records 5 --record-size 1 --throughput -1", /5 records sent/)
  const reset = (line: string) => ["share-groups", `--reset-offsets --group workers --export ${line}`] as const
  await prints(...reset("--topic tasks --to-offset 2 --execute"), "tasks,0,2\n\n")
  await prints(...reset("--all-topics --to-current --dry-run"), "tasks,0,2\n\n")
  const file = join(broker.directory, "share-offsets.csv")
  writeFileSync(file, "tasks,0,99\n")
  await prints(...reset(`--from-file ${file} --execute`), "tasks,0,5\n\n")
  await prints(...reset("--topic tasks --to-current --dry-run"), "tasks,0,5\n\n")
})

test("kafka-producer-perf-test sends in transactions, and kafka-transactions describes them", async () => {
  await prints("topics", "--create --topic kx", "Created topic kx.\n")
  const perf = "--topic kx --num-records 20 --record-size 5 --throughput 1000 --transactional-id kx-id"
  await prints("producer-perf-test", `${perf} --transaction-duration-ms 5`, /20 records sent/)
  await prints(
    "transactions",
    "list",
    /^TransactionalId\tCoordinator\tProducerId\tTransactionState\t\nkx-id {10}\t1 {10}\t\d+ *\t(Complete|Prepare)Commit *\t$/m,
  )
  await prints("transactions", "list --transactional-id-pattern kx.*", /^kx-id /m)
  await prints("transactions", "list --transactional-id-pattern kx", /^TransactionalId.*\n$/)
  await prints("transactions", "describe --transactional-id kx-id", /^1 *\tkx-id *\t.*\t60000 *\t/m)
  await prints("transactions", "describe-producers --topic kx --partition 0", /\tNone *\t\n$/)
  const hanging =
    "Topic\tPartition\tProducerId\tProducerEpoch\tCoordinatorEpoch\tStartOffset\tLastTimestamp\tDuration(min)\t\n"
  await prints("transactions", "find-hanging --topic kx", hanging)
  await fails("transactions", "find-hanging", /requires either --topic or --broker-id/)
  await fails("transactions", "abort --topic kx --partition 0", /must be identified either with --start-offset/)
  await fails("transactions", "abort --topic kx --partition 0 --start-offset 0", /Could not find any open transactions/)
  await fails(
    "transactions",
    "describe --transactional-id nobody",
    /^Failed to describe transaction state of transactional-id `nobody`: DescribeTransactions request for transactionalId `nobody` failed because the ID could not be found\./,
  )
  await prints("transactions", "forceTerminateTransaction --transactionalId kx-id", "")
  await fails("transactions", "forceTerminateTransaction", /transactionalId/)
  await fails("transactions", "show", /Invalid command show/)
})

test("the console consumers wait for a topic that does not exist yet, and print its first record", async () => {
  const client = new Client({ bootstrap: broker.bootstrap })
  const [admin, producer] = [client.admin(), client.producer()]
  const has = async (topic: string): Promise<boolean> => (await admin.listTopics()).some(({ name }) => name === topic)
  const printsFirst = async (topic: string, line: string): Promise<void> => {
    let hasEnded = false
    const consuming = run("console-consumer", `${line} --max-messages 1`).finally(() => {
      hasEnded = true
    })
    // The consumer creates the topic.
    while (!hasEnded && !(await has(topic)));
    await producer.send({ topic, value: "first" })
    const { out, err } = await consuming
    assert.equal(out, "first\n", err)
  }
  try {
    await printsFirst("later-1", "--topic later-1")
    await printsFirst("later-2", "--topic later-2 --partition 0")
    // This group shows that the consumer has looked for topics.
    await admin.createTopics([{ name: "match-1" }])
    const matching = prints(
      "console-consumer",
      "--include match-.* --group matching --from-beginning --max-messages 1 --command-property metadata.max.age.ms=200",
      "first\n",
    )
    const hasGroup = async (): Promise<boolean> => JSON.stringify(await admin.listGroups()).includes("matching")
    while ((await Promise.race([matching, hasGroup()])) === false);
    await producer.send({ topic: "match-2", value: "first" })
    await matching
    for (const line of ["--include absent.*", "--topic absent --command-property allow.auto.create.topics=false"])
      await prints("console-consumer", `${line} --timeout-ms 300`, "")
    await withEnoughTime("the share consumer creates its topic", async (timeout) => {
      await prints("console-share-consumer", `--topic later-3 ${timeout}`, "")
      return has("later-3")
    })
    await prints("verifiable-producer", "--topic later-4 --max-messages 1", /producer_send_success/)
    assert.equal(await has("absent"), false)
  } finally {
    await client.close()
  }
})
