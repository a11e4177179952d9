/**
 * Writes records with random keys until it is stopped: with a plain producer, with librdkafka, and in transactions of
 * which each second one aborts. A value begins with the name of its writer.
 *
 * librdkafka has its default partitioner, which differs from that of Java and Ottla. It shares some of its keys with
 * the plain producer, so these keys are in two partitions.
 */
import { setTimeout as sleep } from "node:timers/promises"
import type { Client } from "../../src/client/index.js"
import { RunningTool } from "../../verify/harness/running-tool.js"
import { SeededRandom } from "../random.js"
import { expect, start } from "../work.js"

const pauseMs = 50
const recordsAtOnce = 10
/** Each writer soon uses added partitions. */
export const metadataMaxAgeMs = 1000

class Aborted extends Error {}

export class Writers {
  readonly #random = new SeededRandom(1)
  readonly #kcat: RunningTool
  readonly #done: Promise<unknown>
  #failure: { readonly error: unknown } | undefined
  #count = 0
  #isStopped = false
  /** The transactions that have ended as planned. */
  transactions = 0

  constructor(
    client: Client,
    bootstrap: string,
    private readonly topic: string,
    keys: readonly string[],
  ) {
    const settings = ["enable.idempotence=true", `topic.metadata.refresh.interval.ms=${metadataMaxAgeMs}`]
    // A batch can stay in the queue of a killed broker until it expires, unless librdkafka connects to it again.
    settings.push("enable.sparse.connections=false")
    // With -E, kcat continues after the loss of a connection.
    const args = ["-b", bootstrap, "-P", "-E", "-t", topic, "-K:", ...settings.flatMap((each) => ["-X", each])]
    this.#kcat = new RunningTool("kcat", start("kcat", args, { stdio: ["pipe", "pipe", "pipe"] }))
    const input = this.#kcat.child.stdin!.on("error", (error) => (this.#failure ??= { error }))
    const [ownKeys, kcatKeys] = [keys.slice(0, 0.7 * keys.length), keys.slice(0.6 * keys.length)]
    const plain = client.producer()
    const transactional = client.producer({ transactionalId: "pages" })
    const transact = async (): Promise<void> => {
      const aborts = this.transactions % 2 === 0
      await transactional
        .transaction(async (transaction) => {
          await transaction.sendAll(this.#records(aborts ? "aborted" : "committed", ownKeys))
          // Records of the other writers get between these and their marker.
          await sleep(pauseMs)
          if (aborts) throw new Aborted()
        })
        .catch((error: unknown) => {
          if (!(error instanceof Aborted)) throw error
        })
      this.transactions++
    }
    this.#done = Promise.all([
      this.#repeat(() => plain.sendAll(this.#records("plain", ownKeys))),
      this.#repeat(transact),
      this.#repeat(() => {
        for (const { key, value } of this.#records("librdkafka", kcatKeys)) input.write(`${key}:${value}\n`)
      }),
    ])
  }

  #records(writer: string, keys: readonly string[]): { topic: string; key: string; value: string }[] {
    return Array.from({ length: recordsAtOnce }, () => ({
      topic: this.topic,
      key: keys[this.#random.int(keys.length)]!,
      value: `${writer}-${this.#count++}`,
    }))
  }

  async #repeat(write: () => unknown): Promise<void> {
    try {
      for (; !this.#isStopped; await sleep(pauseMs)) await write()
    } catch (error) {
      this.#failure ??= { error }
    }
  }

  /** Throws the error of a writer that has failed. */
  expectAlive(): void {
    if (!this.#isStopped) this.#kcat.expectAlive()
    if (this.#failure !== undefined) throw this.#failure.error
  }

  /** Resolves when all records are stored, and no transaction is open. */
  async finish(): Promise<void> {
    this.#isStopped = true
    await this.#done
    this.#kcat.child.stdin!.end()
    expect((await this.#kcat.ended()) === 0, `kcat has failed:\n${this.#kcat.lastLines}`)
    this.expectAlive()
  }

  async kill(): Promise<void> {
    this.#isStopped = true
    await this.#kcat.kill()
  }
}
