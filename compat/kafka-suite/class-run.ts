/** Fetches Apache Kafka's tests, compiles the adapter, and runs one class of tests in a JVM of its own. */
import { createWriteStream, mkdirSync, readdirSync, rmSync } from "node:fs"
import { once } from "node:events"
import { delimiter, join } from "node:path"
import { createInterface } from "node:readline"
import { ownProgram } from "../../verify/harness/broker-process.js"
import { earlierVersion, jars, kafkaVersion, logger, ofKafka } from "../kafka.js"
import { atEnd, repository, runOk, start, temporaryDirectory } from "../work.js"

const artifacts = [
  ...ofKafka("kafka-tools kafka-streams kafka-test-common-runtime"),
  ...ofKafka(
    "kafka-tools kafka_2.13 kafka-server kafka-server-common kafka-clients kafka-storage",
    `${kafkaVersion}:test`,
  ),
  ...ofKafka(
    "kafka-server kafka-server-common kafka-clients kafka-storage kafka-metadata kafka-group-coordinator kafka-streams",
    `${kafkaVersion}:test-fixtures`,
  ),
  ...ofKafka("kafka-clients-integration-tests kafka-streams-integration-tests", `${earlierVersion}:test`),
  "org.mockito:mockito-core:5.20.0",
  "org.bouncycastle:bcpkix-jdk18on:1.80",
  "junit:junit:4.13.2",
  "org.hamcrest:hamcrest:3.0",
  logger,
]

/**
 * `crashed`: a node ended by itself or did not stop. `internals`: the case asked for an object or a plugin inside
 * Kafka's server. `skipped`: it skipped itself.
 */
export type Verdict = "passed" | "failed" | "crashed" | "internals" | "skipped"

export interface CaseResult {
  /** The method, with `#` and a number if it has several cases. */
  readonly name: string
  readonly verdict: Verdict
  readonly ms: number
  readonly cause: string
}

/** Returns the class path. For Ottla it begins with the classes that take the place of Kafka's server. */
export async function classPathFor(isOttla: boolean): Promise<string> {
  const libs = join(await jars("kafka-suite", artifacts), "*")
  const classes = temporaryDirectory("kafka-suite")
  const source = join(repository, "compat/kafka-suite")
  const files = readdirSync(join(source, "adapter"), { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".java"))
    .map((file) => join(source, "adapter", file))
  const compileOnly = ["-sourcepath", join(source, "compile-only"), "-implicit:none", "-Xprefer:source"]
  await runOk("javac", ["-proc:none", ...compileOnly, "-cp", libs, "-d", classes, ...files], { timeoutMs: 600_000 })
  if (!isOttla) rmSync(join(classes, "kafka/server"), { recursive: true })
  // The source folder supplies the list of extensions for JUnit.
  return [classes, join(source, "adapter"), libs].join(delimiter)
}

/** Runs the methods of the class that match the expression, and appends the output of the tests to the log. */
export async function runClass(
  classPath: string,
  { name, methods, log }: { readonly name: string; readonly methods: string; readonly log: string },
  onResult: (result: CaseResult) => void,
): Promise<void> {
  const directory = temporaryDirectory("kafka-tests")
  mkdirSync(join(directory, "data"))
  const properties = {
    "java.io.tmpdir": directory,
    "ottla.node": process.execPath,
    "ottla.program": ownProgram,
    "org.slf4j.simpleLogger.defaultLogLevel": "error",
  }
  const args = [
    ...["-Xmx1500m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-ea", "-cp", classPath],
    ...Object.entries(properties).map(([key, value]) => `-D${key}=${value}`),
    ...["bridge.Run", name, methods],
  ]
  const java = start("java", args, { cwd: directory, detached: true, stdio: ["ignore", "pipe", "pipe"] })
  const endNodes = atEnd(() => {
    try {
      process.kill(-java.pid!, "SIGKILL")
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error
    }
  })
  java.stderr!.pipe(createWriteStream(log, { flags: "a" }))
  createInterface(java.stdout!).on("line", (line) => {
    const [mark, name, verdict, ms, cause] = line.split("\t")
    if (mark === "CASE") onResult({ name: name!, verdict: verdict as Verdict, ms: Number(ms), cause: cause ?? "" })
  })
  const [code] = await once(java, "close")
  endNodes()
  rmSync(directory, { recursive: true, force: true })
  if (code !== 0) onResult({ name: "(class)", verdict: "failed", ms: 0, cause: `Java ended with the code ${code}` })
}
