/**
 * The logs that a broker has, and the directory of each.
 *
 * There is at most one served log per name, and at most one future log that will replace it. All other logs with the
 * name are namesakes: they belong to other topics that had or have the same name, and are not served.
 */
import { invariant } from "../../core/base/assert.js"
import { topicPartitionName } from "../../core/base/ids.js"
import type { Log } from "./log/log.js"
import type { LogDirectory } from "./directory/log-directory.js"

/**
 * A namesake belongs to another topic with the same name: its directory was missing when the served log was created.
 * The metadata decides which of them is served.
 */
export type LogKind = "log" | "future" | "namesake"

export class LogTable {
  readonly #logs = new Map<string, Log>()
  readonly #futures = new Map<string, Log>()
  readonly #namesakes = new Set<Log>()
  readonly #home = new Map<Log, LogDirectory>()

  /** By the name of the partition. */
  get(name: string, kind: "log" | "future"): Log | undefined {
    return (kind === "log" ? this.#logs : this.#futures).get(name)
  }

  logs(): IterableIterator<Log> {
    return this.#logs.values()
  }

  futures(): IterableIterator<Log> {
    return this.#futures.values()
  }

  namesakes(): Log[] {
    return [...this.#namesakes]
  }

  isNamesake(log: Log): boolean {
    return this.#namesakes.has(log)
  }

  /** All logs with this name, of any topic. */
  copies(topic: string, partition: number): Log[] {
    const key = topicPartitionName(topic, partition)
    const served = [this.#logs.get(key), this.#futures.get(key)]
    return [...served.filter((log) => log !== undefined), ...this.namesakes().filter(({ name }) => name === key)]
  }

  /** Undefined: the log was deleted. */
  homeOf(log: Log): LogDirectory | undefined {
    return this.#home.get(log)
  }

  directoryOf(log: Log): LogDirectory {
    const directory = this.#home.get(log)
    invariant(directory, "a log that this manager did not open")
    return directory
  }

  add(directory: LogDirectory, log: Log, kind: LogKind): void {
    directory.logs.add(log)
    this.#home.set(log, directory)
    this.#enter(log, kind)
    // The directory failed while the log was being opened, and informed only the logs that it knew.
    if (directory.failureReason !== undefined) log.goOffline(directory.failureReason)
  }

  /** Changes the kind of the log. */
  become(log: Log, kind: LogKind): void {
    this.leaveName(log)
    this.#enter(log, kind)
  }

  #enter(log: Log, kind: LogKind): void {
    if (kind === "namesake") {
      this.#namesakes.add(log)
      return
    }
    const logs = kind === "log" ? this.#logs : this.#futures
    invariant(!logs.has(log.name), `${log.name} already exists: the caller must check this first`)
    logs.set(log.name, log)
  }

  /** The log can no longer be found by its name. Its directory still has it. */
  leaveName(log: Log): void {
    for (const logs of [this.#logs, this.#futures]) if (logs.get(log.name) === log) logs.delete(log.name)
    this.#namesakes.delete(log)
  }

  /** Removes the log from the table and its directory. */
  remove(log: Log): void {
    this.leaveName(log)
    this.#home.get(log)?.logs.delete(log)
    this.#home.delete(log)
  }
}
