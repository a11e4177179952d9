/**
 * Runs a program with a producer and its readers, `latency.c`, `own-clients.ts` or `model-clients.ts`.
 *
 * The program prints a line when its readers are ready. Then each line of its input, "RATE SECONDS", starts a run, and
 * it prints the `Outcome` in JSON when every reader has all records. The rate 0 means the highest rate.
 */
import { createInterface } from "node:readline"
import { fileURLToPath } from "node:url"
import { kill, start } from "../../verify/harness/processes.js"
import type { Outcome } from "../ordinary/shape.js"

export type Rate = number | "highest"
export type Command = readonly [program: string, ...args: string[]]
export type Send = (rate: Rate, seconds: number) => Promise<Outcome>

/** At the highest rate, the producer waits while the slowest reader lacks this many records. */
export const unreadRecordsMax = 10_000

export const ownClients = (bootstrap: string, topics: readonly string[]): Command => [
  process.execPath,
  fileURLToPath(new URL("./own-clients.js", import.meta.url)),
  bootstrap,
  ...topics,
]

export async function withClients([program, ...args]: Command, work: (send: Send) => Promise<void>): Promise<void> {
  const child = start(program, args, { stdio: ["pipe", "pipe", "inherit"] })
  // `nextLine` reports that the program has ended.
  child.stdin!.on("error", () => {})
  const lines = createInterface({ input: child.stdout! })[Symbol.asyncIterator]()
  const nextLine = async (): Promise<string> => {
    const line = await lines.next()
    if (line.done) throw new Error("the clients ended with an error")
    return line.value
  }
  try {
    await nextLine()
    await work(async (rate, seconds) => {
      child.stdin!.write(`${rate === "highest" ? 0 : rate} ${seconds}\n`)
      return JSON.parse(await nextLine()) as Outcome
    })
  } finally {
    await kill(child)
  }
}
