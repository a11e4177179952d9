/** `ottla/streams`: stream processing with the results of Kafka Streams, for Ottla and every other Kafka. */
import type { Abortable } from "../client/abort.js"
import { ConfigError } from "../client/errors.js"
import type { ClientLogger } from "../client/options/options.js"
import { thrownText } from "../client/thrown-text.js"
import type { LogLevel } from "../core/env/env.js"
import { isClosedOnSignal } from "../core/env/node/close-on-signal.js"
import { createNodeEnv } from "../core/env/node/index.js"
import { loadLmdb } from "../core/env/node/lmdb.js"
import { untilStopSignal } from "../core/env/node/stop-signals.js"
import { isStartedThread, serveThread, startThread } from "../core/env/node/threads.js"
import { TestDriver, type TestDriverOptions } from "./driver/test-driver.js"
import type { Topology } from "./dsl/topology.js"
import { StreamsCore } from "./runtime/core.js"
import type { StreamsConfig } from "./runtime/options.js"
import { runWorker } from "./threads/worker.js"

serveThread((port, loaded) =>
  runWorker(createNodeEnv({ native: false, timersKeepAlive: true }), port, loaded, loadLmdb),
)

/** An application that runs a topology with the brokers. Errors: ConfigError; TopologyError. */
export class Streams extends StreamsCore {
  readonly #logger: ClientLogger

  constructor(topology: Topology, options: Renewable<StreamsConfig>) {
    if (isStartedThread) throw new ConfigError("the module creates an application in a worker thread")
    const env = createNodeEnv({ native: false, timersKeepAlive: true })
    const to = (level: LogLevel) => (message: string, fields?: object) => env.log.log(level, message, { ...fields })
    const logger = options.logger ?? { info: to("info"), warn: to("warn"), error: to("error") }
    super(env, topology, { ...options, logger }, loadLmdb, {
      startThread,
      serve: async (parts) => (await import("./http/server.js")).serve(parts),
    })
    this.#logger = logger
  }

  /**
   * Starts, and resolves when the application is closed. `signal` closes it. Without one or an earlier
   * `closeOnSignal(app)`, SIGINT and SIGTERM close it, and then end the process unless it has its own listener.
   * Errors: whatever has stopped it.
   */
  override run(options: Abortable = {}): Promise<void> {
    if (options.signal !== undefined || isClosedOnSignal(this)) return super.run(options)
    return untilStopSignal(
      (signal) => super.run({ ...options, signal }),
      (error) => this.#logger.error?.(`the application has stopped: ${thrownText(error)}`),
    )
  }
}

/** Runs a topology in the process, without a broker. It needs no closing. Errors: TopologyError. */
export const testTopology = (topology: Topology, options?: TestDriverOptions): TestDriver =>
  new TestDriver(createNodeEnv({ native: false, timersKeepAlive: true }).timers, topology, options)

export { bytes, type Codec, json, string } from "../client/typed/codecs.js"
export type { Renewable }
export type { Duration } from "../client/options/duration.js"
export { readiness, type Status, type StuckRecord } from "../client/status.js"
export { Topic, topic } from "../client/typed/topic.js"
export { closeOnSignal } from "../client/close-on-signal.js"
export { double, int, long, type Windowed } from "./codecs.js"
export { defaultCodec } from "./default-codec.js"
export type { TestDriver, TestDriverOptions }
export type { Aggregator, Cogroup, GroupedStream, GroupedTable, SessionStream, WindowedStream } from "./dsl/grouped.js"
export type { CallOptions, StorageOptions, TableOptions, WindowedTableOptions } from "./dsl/options.js"
export { keyValueStore, sessionStore, windowStore } from "./dsl/stores.js"
export type { Stream } from "./dsl/stream.js"
export type { GlobalTable, Table } from "./dsl/table.js"
export { type Topology, topology } from "./dsl/topology.js"
export {
  hopping,
  session,
  sliding,
  tumbling,
  unlimited,
  type WindowOptions,
  type Windows,
  windowed,
} from "./dsl/windows.js"
import type { Renewable } from "../client/options/renewable.js"
export type { DropReason, OperatorCounts } from "./engine/counts.js"
export { type ErrorDecision, type ErrorPolicy, type Failure, StreamsError, TopologyError } from "./errors.js"
export type { HttpOptions } from "./http/options.js"
export type { OperatorMetrics, StreamsMetrics, TaskMetrics } from "./observe/metrics.js"
export type { Output, ProcessorContext, Punctuation, StreamRecord } from "./operators/processor.js"
export type { TopologyDescription } from "./plan/describe.js"
export type { QueryOf } from "./queries/app-reader.js"
export { QueryError } from "./queries/local-stores.js"
export type { QueryOptions } from "./queries/router.js"
export type { TaskId, TaskOwner } from "./runtime/group-protocol.js"
export type { RestoreEvent, StreamsConfig, StreamsState } from "./runtime/options.js"
export type { KeyRange, KeyValueReader, KeyValueStore } from "./stores/key-value-store.js"
export type { StoreEntry } from "./stores/logged-store.js"
export type { SessionStore, TimeRange, WindowReader, WindowStore } from "./stores/window-store.js"
export { SqlError } from "./sql/errors.js"
export { type SqlOptions, sql } from "./sql/program.js"
export type { SqlRow } from "./sql/queries.js"
