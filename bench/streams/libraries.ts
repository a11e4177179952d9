/** Starts the application of the benchmark with Ottla's library or with Java's, and measures its process. */
import { mkdirSync, rmSync } from "node:fs"
import { delimiter, join } from "node:path"
import { fileURLToPath } from "node:url"
import { javaClassPath } from "../../compat/kafka.js"
import { Skip } from "../../compat/work.js"
import { anonymousBytes, cpuSeconds } from "../../verify/harness/machine.js"
import { start } from "../../verify/harness/processes.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { runLong } from "../run.js"

export type Guarantee = "exactly_once" | "at_least_once"

export interface Library {
  readonly name: "Ottla" | "Java"
  readonly command: readonly [program: string, ...args: string[]]
}

/** The arguments of `application.ts`. Java always uses RocksDB. */
export interface Launch {
  readonly work: "stateless" | "asynchronous" | "count" | "join" | "restore"
  readonly bootstrap: string
  readonly id: string
  readonly guarantee: Guarantee
  readonly state: "memory" | "disk"
  readonly directory: string
  readonly warming: number
  readonly records: number
  readonly input: string
  readonly protocol: "classic" | "streams"
}

/** The figures of the process when it has printed a line. NaN without /proc. */
export interface Mark {
  readonly seconds: number
  readonly cpuSeconds: number
  readonly peakBytes: number
}

export type MarkName = "restoring" | "warm" | "done"

const sampleEveryMs = 50
const runMsMax = 300_000
/** Without a limit, the heap grows to gigabytes of garbage, and the comparison of memory says nothing. */
export const javaHeapMebibytes = 256
const javaOptions = [`-Xmx${javaHeapMebibytes}m`, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]

export const ottlaLibrary = (nodeOptions: readonly string[]): Library => ({
  name: "Ottla",
  command: [process.execPath, ...nodeOptions, fileURLToPath(new URL("./application.js", import.meta.url))],
})

/** Compiles `Application.java` into `work`. Returns the reason if Java or the jars are missing. */
export async function javaLibrary(root: string, work: string): Promise<Library | string> {
  let jars: string
  try {
    jars = await javaClassPath()
  } catch (error) {
    if (error instanceof Skip) return error.message
    throw error
  }
  const classes = join(work, "classes")
  mkdirSync(classes, { recursive: true })
  const source = join(root, "bench", "streams", "Application.java")
  await runLong("javac", ["-proc:none", "-cp", jars, "-d", classes, source])
  return { name: "Java", command: ["java", ...javaOptions, "-cp", [classes, jars].join(delimiter), "Application"] }
}

/**
 * Runs the application until it has processed its records and `meanwhile` has resolved, and then closes it. Times count
 * from the start of the process.
 */
export async function runApplication(
  { name, command: [program, ...args] }: Library,
  { work, bootstrap, id, guarantee, state, directory, warming, records, input, protocol }: Launch,
  meanwhile: (startMs: number) => Promise<void> = async () => {},
): Promise<Record<MarkName, Mark>> {
  // Java has no asynchronous functions.
  const ownWork = name === "Java" && work === "asynchronous" ? "stateless" : work
  const own = [ownWork, bootstrap, id, guarantee, state, directory, `${warming}`, `${records}`, input, protocol]
  const startMs = performance.now()
  const child = start(program, [...args, ...own], { stdio: "pipe", timeout: runMsMax, killSignal: "SIGKILL" })
  const tool = new RunningTool(name, child)
  const ended = tool.ended().then((code) => {
    if (code !== 0) throw new Error(`${name} ended with ${code ?? child.signalCode}: ${tool.lastLines}`)
  })
  const marks = {} as Record<MarkName, Mark>
  // The kernel has no peak of the memory without mapped files.
  let peakBytes = 0
  const sample = (): void => {
    peakBytes = Math.max(peakBytes, anonymousBytes(child.pid!) ?? Number.NaN)
  }
  const sampling = setInterval(sample, sampleEveryMs).unref()
  const done = new Promise<void>((resolve) =>
    tool.onLine((line, stream) => {
      if (stream !== "stdout") return
      sample()
      marks[line as MarkName] ??= {
        seconds: (performance.now() - startMs) / 1000,
        cpuSeconds: cpuSeconds(child.pid!) ?? Number.NaN,
        peakBytes,
      }
      if (line === "done") resolve()
    }),
  )
  await Promise.race([ended, Promise.all([done, meanwhile(startMs)])])
  clearInterval(sampling)
  child.stdin!.end()
  await ended
  rmSync(directory, { recursive: true, force: true })
  return marks
}
