/**
 * Runs one broker, Ottla or Apache Kafka, that is killed and started again at the same address with the same data.
 */
import { mkdirSync } from "node:fs"
import { join } from "node:path"
import { BrokerProcess } from "../verify/harness/broker-process.js"
import type { KafkaProcess } from "../verify/harness/kafka-process.js"
import type { CheckContext } from "./check.js"
import { startKafka } from "./kafka.js"
import { freePort, temporaryDirectory } from "./work.js"

export class RestartableBroker {
  #broker: BrokerProcess | KafkaProcess

  private constructor(
    broker: BrokerProcess | KafkaProcess,
    private readonly startAgain: () => Promise<BrokerProcess | KafkaProcess>,
  ) {
    this.#broker = broker
  }

  static async start({
    against,
    brokerSettings,
  }: Pick<CheckContext, "against" | "brokerSettings">): Promise<RestartableBroker> {
    const dataDirectory = join(temporaryDirectory("restartable"), "data")
    mkdirSync(dataDirectory)
    const port = await freePort()
    const start = () =>
      against === "kafka"
        ? startKafka(dataDirectory, brokerSettings, { port })
        : BrokerProcess.start({ port, dataDirectory, settings: brokerSettings })
    return new RestartableBroker(await start(), start)
  }

  get bootstrap(): string {
    return this.#broker.bootstrap
  }

  signal(signal: NodeJS.Signals): void {
    process.kill(this.#broker.pid, signal)
  }

  /** Resolves when the next process responds. Errors: throws if the broker has ended by itself. */
  async killAndStart(): Promise<void> {
    this.#broker.expectAlive()
    await this.#broker.kill()
    this.#broker = await this.startAgain()
  }

  /** Runs `body` and ends the broker. If `body` throws because the broker has ended, the error has its output. */
  async during<T>(body: () => Promise<T>): Promise<T> {
    try {
      return await body()
    } catch (error) {
      this.#broker.expectAlive()
      throw error
    } finally {
      await this.#broker.kill()
    }
  }
}
