/**
 * Runs loads with Kafka's own clients in `Steady.java` and `Producers.java`.
 *
 * One process of each serves all systems and rows until the benchmark ends, so that its code is compiled once.
 */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { createInterface } from "node:readline"
import { start } from "../../verify/harness/processes.js"
import { host } from "../systems.js"
import type { Tool } from "../tools.js"
import { order } from "./orders.js"
import type { Outcome, Run, Shape } from "./shape.js"

const groupMembers = 3
const valuesBytes = 4_000_000
const javaOptions = ["-Xms512m", "-Xmx512m", "-XX:+AlwaysPreTouch", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error"]

interface Program {
  readonly input: NodeJS.WritableStream
  readonly lines: AsyncIterator<string>
}

export class JavaClients {
  /** By the name of the source file. */
  readonly #programs = new Map<string, Program>()

  constructor(
    private readonly jars: () => Promise<Tool>,
    private readonly directory: string,
  ) {}

  /** A run rejects if Java or the jars are missing. */
  prepare({ kind, codec, partitions, amount, recordBytes }: Shape, topic: string, port: number): Run {
    const file = join(this.directory, "orders.jsonl")
    const values = Array.from({ length: Math.ceil(valuesBytes / recordBytes) }, (_, index) => order(index, recordBytes))
    writeFileSync(file, values.join("\n"))
    const members = kind === "group" ? Math.min(groupMembers, partitions) : 0
    const source = kind === "producers" ? "Producers.java" : "Steady.java"
    return async (seconds, measured) => {
      if (!this.#programs.has(source)) this.#programs.set(source, await this.#start(source))
      this.#programs
        .get(source)!
        .input.write(`${host}:${port} ${topic} ${codec} ${partitions} ${amount} ${seconds} ${members} ${file}\n`)
      await this.#nextLine(source)
      await measured(async () => JSON.parse(await this.#nextLine(source)) as Outcome)
      await this.#nextLine(source)
    }
  }

  async #nextLine(source: string): Promise<string> {
    const line = await this.#programs.get(source)!.lines.next()
    if (!line.done) return line.value
    this.#programs.delete(source)
    throw new Error("the Java clients ended with an error")
  }

  async #start(source: string): Promise<Program> {
    const jars = await this.jars()
    if ("missing" in jars) throw new Error(`this load needs a JDK and Kafka's jars: ${jars.missing}`)
    const args = [...javaOptions, "-cp", join(jars.path, "*"), join("bench", "ordinary", source)]
    const { stdin, stdout } = start("java", args, { stdio: ["pipe", "pipe", "inherit"] })
    return { input: stdin!, lines: createInterface({ input: stdout! })[Symbol.asyncIterator]() }
  }
}
